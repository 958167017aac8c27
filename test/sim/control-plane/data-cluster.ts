import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { listCopies } from '../../../manager/volumes/index.ts';
import type { Availability } from '../../../proto/gen/tallship/v1/Availability.ts';
import type { ContainerSpecInput } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec, ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Task } from '../../../proto/model/index.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { SimulatedCluster } from './cluster.ts';
import { shownTasks } from './shown-status.ts';

export interface SpecOptions extends ServiceSpecInput {
  /** Constrains the service to this node number. */
  readonly on?: number;
  readonly container?: ContainerSpecInput;
}

export function specOf(
  name: string,
  sources: readonly (string | MountInput)[],
  options: SpecOptions = {},
): ServiceSpec {
  const { on, container, task, ...rest } = options;
  const mounts = sources.map((source, at): MountInput => {
    const mount = typeof source === 'string' ? { source } : source;
    return { type: mount.source?.startsWith('/') ? 'BIND' : 'VOLUME', target: `/mount${at}`, ...mount };
  });
  const placement = { constraints: on === undefined ? [] : [`node.hostname==node${on}`] };
  const full = { placement, restart: { delayMs: 500 }, container: { image: 'app', mounts, ...container }, ...task };
  return decode('ServiceSpec', encode('ServiceSpec', { name, replicas: 1, task: full, ...rest }));
}

/** Three simulated nodes, numbered from 1. Every action waits until the cluster has settled. */
export class DataCluster {
  readonly sim: SimulatedCluster;
  #deploys = 0;

  constructor(sim: SimulatedCluster) {
    this.sim = sim;
  }

  /** A `mixed` cluster stores its state in the form that older managers read. */
  static async start(t: TestContext, managers: 'current' | 'mixed' = 'current'): Promise<DataCluster> {
    const sim = await SimulatedCluster.start({ seed: 1, nodes: 3 });
    t.after(() => sim.stop());
    const cluster = new DataCluster(sim);
    if (managers === 'current') await cluster.upgrade();
    return cluster;
  }

  async upgrade(): Promise<void> {
    await this.sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  }

  settle(): Promise<void> {
    return this.sim.clock.advance(8000);
  }

  agent(node: number): SimulatedHost {
    return this.sim.agents[node - 1] ?? assert.fail(`no node ${node}`);
  }

  /** Creates the service, or replaces its spec and its tasks. */
  async deploy(...input: Parameters<typeof specOf>): Promise<void> {
    const spec = specOf(...input);
    spec.task.forceUpdate = this.#deploys += 1;
    const id = this.#idOf(spec.name);
    await (id === '' ? this.sim.create(spec) : this.sim.update(id, () => spec));
    await this.settle();
  }

  async remove(name: string): Promise<void> {
    await this.sim.store.update((tx) => tx.patch('SERVICE', this.#idOf(name), { removing: true }));
    await this.settle();
  }

  async power(node: number, state: 'on' | 'off'): Promise<void> {
    this.agent(node)[state === 'on' ? 'powerOn' : 'powerOff']();
    await this.settle();
  }

  async setAvailability(node: number, availability: Availability): Promise<void> {
    const spec = { role: 'WORKER', labels: {}, availability } as const;
    await this.sim.store.update((tx) => tx.patch('NODE', this.agent(node).nodeId, { spec }));
    await this.settle();
  }

  async setDisk(node: number, source: string, state: StorageState): Promise<void> {
    this.agent(node).disk.states.set(source, state);
    this.agent(node).reportDisk();
    await this.settle();
  }

  /** The node of each running task, in slot order, as the hosts see it. */
  nodesOf(name: string): number[] {
    return this.sim.agents
      .flatMap((agent, at) => agent.running().map((task) => ({ task, node: at + 1 })))
      .filter(({ task }) => task.serviceName === name)
      .toSorted((a, b) => a.task.slot - b.task.slot)
      .map(({ node }) => node);
  }

  assertWaits(name: string, reason: RegExp): void {
    assert.deepEqual(this.nodesOf(name), []);
    const pending = this.#shownTasks(name).find(({ status }) => status.state === 'PENDING');
    assert.match(pending?.status.message ?? 'no task is pending', reason);
  }

  waitingMessages(name: string): string {
    const waiting = this.#shownTasks(name).filter(({ status }) => status.state === 'PENDING');
    return waiting.map(({ status }) => status.message).join('\n');
  }

  copies(): string[] {
    return listCopies(this.sim.store.view()).map(({ source, hostname, status }) => `${source} ${hostname} ${status}`);
  }

  #shownTasks(name: string): Task[] {
    return shownTasks(this.sim.store, this.sim.tasks(this.#idOf(name)));
  }

  #idOf(name: string): string {
    return this.sim.store.view().byName('SERVICE', name)?.id ?? '';
  }
}
