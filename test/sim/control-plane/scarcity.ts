import assert from 'node:assert/strict';
import { createRandom, type Random } from '../../../proto/base/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { containerCommands } from '../agent/commands.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { gibibyte, ScarceCluster } from './scarce-cluster.ts';

const stepsMax = 20;
/** Longer than the slowest restart of a crash loop, and than the quarantine of a returned node's addresses. */
const recoverySecondsMax = 180;
const stopSecondsMax = 15;
const ports = [{ targetPort: 80, publishedPort: 8080, mode: 'HOST' } as const];

const services: Readonly<Record<string, ServiceSpecInput>> = {
  web: { replicas: 2, task: { reservations: { memoryBytes: gibibyte } } },
  db: { task: { reservations: { memoryBytes: 2 * gibibyte } } },
  edge: { ports },
  admin: { ports, task: { reservations: { memoryBytes: gibibyte } } },
  cache: { update: { parallelism: 1, order: 'START_FIRST' }, task: { placement: { maxReplicasPerNode: 1 } } },
};
const names = Object.keys(services);

/** Random commands and faults on a cluster that is short of addresses, host ports and memory. */
class Run {
  readonly #scarce: ScarceCluster;
  readonly #random: Random;
  /** For each service, the most replicas that have run at once, except for those that were scaled away since. */
  readonly #owed = new Map<string, number>();
  #versions = 0;

  constructor(scarce: ScarceCluster, seed: number) {
    this.#scarce = scarce;
    this.#random = createRandom(seed);
  }

  /** Does something at random, and returns what that was. */
  async step(): Promise<string> {
    const scarce = this.#scarce;
    const [name, agent] = [this.#pick(names), this.#pick(scarce.cluster.agents)];
    const replicas = 1 + Math.floor(this.#random() * 8);
    const actions = Object.entries<() => Promise<unknown> | void>({
      [`scale ${name} to ${replicas}`]: () => this.#scale(name, replicas),
      [`force ${name} to ${replicas + 4}`]: () => scarce.forceScale(name, replicas + 4),
      [`update ${name}`]: () => this.#update(name),
      [`crash one task of ${name}`]: () => this.#crash(name, 1),
      [`crash all tasks of ${name}`]: () => this.#crash(name, Infinity),
      [`crash ${name} between two leaders`]: () => scarce.changeLeader(() => this.#crash(name, 1)),
      [`docker commands on ${name}`]: () => this.#sendCommands(name),
      [`drain ${agent.nodeId}`]: () => scarce.setAvailability(agent.nodeId, 'drain'),
      [`activate ${agent.nodeId}`]: () => scarce.setAvailability(agent.nodeId, 'active'),
      [`reboot ${agent.nodeId}`]: () => this.#reboot(agent),
    });
    const [description, action] = this.#pick(actions);
    await action();
    await scarce.wait(0.5 + this.#random() * 6);
    this.noteReplicas();
    return description;
  }

  noteReplicas(): void {
    for (const name of names) {
      const most = Math.max(this.#owed.get(name) ?? 0, this.#slotsOf(name));
      this.#owed.set(name, Math.min(most, this.#scarce.service(name).spec.replicas));
    }
  }

  /** Ends the faults, but frees nothing: every service keeps its number of replicas. */
  async recover(): Promise<void> {
    for (const { nodeId } of this.#scarce.cluster.agents) await this.#scarce.setAvailability(nodeId, 'active');
    await this.#scarce.wait(10);
    for (let seconds = 0; seconds < recoverySecondsMax && this.#problems().length > 0; seconds += 5)
      await this.#scarce.wait(5);
    assert.deepEqual(this.#problems(), []);
  }

  #problems(): string[] {
    return names.flatMap((name) => {
      const { spec, update } = this.#scarce.service(name);
      const [owed = 0, slots] = [this.#owed.get(name), this.#slotsOf(name)];
      if (slots < owed) return `${name} ran ${owed} replicas, and now has ${slots}`;
      // A crash can pause an update, and a start-first update needs room for one more task.
      const mayLag = update.state === 'UPDATE_PAUSED' || spec.update.order === 'START_FIRST';
      const isOld = this.#scarce.running(name).some((task) => task.spec.container.image !== spec.task.container.image);
      return isOld && !mayLag ? `the update of ${name} is held up` : [];
    });
  }

  #slotsOf(name: string): number {
    return new Set(this.#scarce.running(name).map(({ slot }) => slot)).size;
  }

  async #scale(name: string, replicas: number): Promise<void> {
    const { code } = await this.#scarce.tsctl(`service scale --timeout 10s ${name}=${replicas}`);
    if (code !== 0) return;
    assert.ok(this.#slotsOf(name) >= replicas, `scaling ${name} exited with 0 before its replicas ran`);
    // The command does not wait for the surplus tasks to end.
    for (let seconds = 0; seconds < stopSecondsMax && this.#slotsOf(name) > replicas; seconds += 1)
      await this.#scarce.wait(1);
    assert.equal(this.#slotsOf(name), replicas, `scaling ${name} exited with 0`);
  }

  async #update(name: string): Promise<void> {
    const image = `app:${(this.#versions += 1)}`;
    const { code } = await this.#scarce.tsctl(
      `service update --timeout 15s --no-resolve-image --image ${image} ${name}`,
    );
    const { spec } = this.#scarce.service(name);
    assert.equal(spec.task.container.image, image, `the update of ${name} was refused`);
    if (code !== 0) return;
    const images = this.#scarce.running(name).map((task) => task.spec.container.image);
    assert.deepEqual(
      images,
      Array.from({ length: spec.replicas }, () => image),
      `updating ${name} exited with 0`,
    );
  }

  #crash(name: string, count: number): void {
    for (const task of this.#scarce.running(name).slice(0, count)) this.#scarce.crash(task);
  }

  /** Sends a few commands to one task's container, whatever has become of it. The host checks that each success is true. */
  async #sendCommands(name: string): Promise<void> {
    const { agents, world } = this.#scarce.cluster;
    const [task] = this.#scarce.running(name);
    const agent = agents.find(({ nodeId }) => nodeId === task?.nodeId);
    if (task === undefined || agent === undefined) return;
    const commands = Array.from({ length: 3 }, () => this.#pick(containerCommands));
    // A container that stayed paused would rightly count as missing.
    for (const command of [...commands, 'unpause' as const]) {
      await world.runUntil(agent.command(command, task.status.containerId));
      await this.#scarce.wait(this.#random() * 2);
    }
  }

  async #reboot(agent: SimulatedHost): Promise<void> {
    agent.powerOff(this.#random() * 25_000);
    // No command can be truthful about a node before the leader has noticed its silence.
    await this.#scarce.wait(8);
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)] ?? assert.fail('nothing to pick');
  }
}

/** Checks that every service keeps or regains the replicas that it has run, and that every exit code 0 is true. */
export async function runScarcity(seed: number): Promise<void> {
  // In the smaller network the addresses run out first, and in the larger one the memory.
  const scarce = await ScarceCluster.start({ seed, nodes: 3 }, seed % 2 === 0 ? 28 : 27);
  const run = new Run(scarce, seed);
  const labels = { 'tallship.behavior': seed % 4 < 2 ? 'compose' : 'swarm' };
  const story: string[] = [];
  try {
    for (const [name, spec] of Object.entries(services)) await scarce.create(name, { ...spec, labels });
    await scarce.forceScale('web', 12);
    run.noteReplicas();
    for (let step = 0; step < stepsMax; step += 1) story.push(await run.step());
    await run.recover();
  } catch (cause) {
    throw new Error(`seed ${seed} fails after: ${story.join('; ')}`, { cause });
  } finally {
    await scarce.stop();
  }
}
