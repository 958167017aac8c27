import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../deploy/lab/index.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import { quantile } from '../samples.ts';
import { image, network, type ScaleCluster } from './cluster.ts';
import type { LoadStatus } from './generator.ts';

export interface Size {
  readonly agents: number;
  readonly tasks: number;
  readonly services: number;
  readonly managers: number;
  /** For each phase, in seconds. */
  readonly timeout: number;
  /** In seconds, instead of each version's default. */
  readonly heartbeat?: number;
}

export type Report = (measure: string, value: number) => void;

const samples = 5;
const latencyTimeoutMs = 20_000;
const progressPeriodMs = 15_000;
/** Longer than a leader takes to mark a silent node down and replace its tasks. */
const failoverWatchMs = 10_000;

/** The measured phases on one cluster. */
export class Scenario {
  readonly #cluster: ScaleCluster;
  readonly #size: Size;
  readonly #report: Report;

  constructor(cluster: ScaleCluster, size: Size, report: Report) {
    this.#cluster = cluster;
    this.#size = size;
    this.#report = report;
  }

  async run(): Promise<void> {
    if (this.#size.heartbeat !== undefined) await this.#cluster.setHeartbeatPeriod(1000 * this.#size.heartbeat);
    await this.#join(1);
    const empty = await this.#latencies('empty');
    await this.#phase('join', () => this.#join(this.#size.agents));
    const nodes = await this.#cluster.nodes();
    await this.#scale(nodes);
    const { sessions, stallMs } = await this.#cluster.load();
    this.#report('join and scale: sessions lost', sessions - this.#size.agents);
    this.#report('join and scale: longest stall of the load generator, s', stallMs / 1000);
    const full = await this.#latencies('full');
    this.#report('full / empty: scale by one', full.scaling / empty.scaling);
    this.#report('full / empty: service ls', full.listing / empty.listing);
    if (this.#size.managers > 1) await this.#failover();
  }

  async #join(agents: number): Promise<void> {
    await this.#cluster.addAgents(agents);
    await this.#untilLoad('all agents are connected', ({ connected }) => connected === agents);
  }

  async #scale(nodes: readonly Node[]): Promise<void> {
    const { tasks, services: count } = this.#size;
    const services = await this.#create(Array.from({ length: count }, (_, at) => `load-${at}`));
    const { running } = await this.#cluster.load();
    const before = await this.#cluster.usage(leaderOf(nodes), 'tsmanager');
    await this.#phase('scale', async () => {
      const startMs = performance.now();
      await this.#setReplicas(services, (at) => Math.floor((tasks + at) / count));
      await this.#untilLoad('all tasks are running', (load) => load.running >= running + tasks);
      this.#report('scale: tasks per second', (1000 * tasks) / ((await this.#untilStored(nodes)) - startMs));
      await this.#untilLoad('all agents have the endpoints', async ({ version }) => {
        // Between two rounds no agent is behind either.
        await sleep(1000);
        const load = await this.#cluster.load();
        return load.behind === 0 && load.version === version;
      });
    });
    const { residentBytes } = await this.#cluster.usage(leaderOf(nodes), 'tsmanager');
    this.#report('scale: leader RSS, MB', residentBytes / 1e6);
    this.#report('scale: leader RSS growth per task, kB', (residentBytes - before.residentBytes) / tasks / 1000);
    this.#report('scale: nodes marked down', await this.#markedDownSince(nodes));
  }

  /** Returns when the store had every task running. Without task counts, the time that listing the tasks takes is left out. */
  async #untilStored(nodes: readonly Node[]): Promise<number> {
    const { control } = this.#cluster;
    let storedAtMs = performance.now();
    let isCounted = false;
    await this.#until('the services have converged', async () => {
      const { objects } = await control.list({ kind: 'SERVICE', taskCounts: true });
      isCounted = objects[0]?.service?.taskCounts !== undefined;
      return !isCounted || objects.every(({ service }) => service?.taskCounts?.running === service?.spec.replicas);
    });
    if (isCounted) return performance.now();
    const isStored = async (nodeId: string): Promise<boolean> => {
      const { objects } = await control.list({ kind: 'TASK', nodeIds: [nodeId] });
      const isDone = objects.every(({ task }) => task?.desiredState !== 'RUNNING' || task.status.state === 'RUNNING');
      if (!isDone) storedAtMs = performance.now();
      return isDone;
    };
    for (const { id } of nodes) await this.#until('the task statuses are stored', () => isStored(id));
    return storedAtMs;
  }

  async #latencies(label: string): Promise<{ scaling: number; listing: number }> {
    const services = await this.#create([`small-${label}`]);
    const watch = { kinds: ['TASK' as const], serviceIds: services.map(({ id }) => id) };
    const scaling = await this.#median(async (replicas) => {
      await this.#setReplicas(services, () => replicas);
      for await (const { object } of this.#cluster.control.watch(watch, { timeoutMs: latencyTimeoutMs })) {
        if (object?.task?.slot === replicas && object.task.status.state === 'RUNNING') return;
      }
    });
    this.#report(`${label}: scale by one through the API, ms`, scaling);
    const listing = await this.#median(() => this.#cluster.tsctl('service ls')).catch((error: unknown) => {
      console.error(String(error));
      return Number.NaN;
    });
    this.#report(`${label}: tsctl service ls, ms`, listing);
    return { scaling, listing };
  }

  async #median(action: (round: number) => Promise<unknown>): Promise<number> {
    const times: number[] = [];
    for (let round = 1; round <= samples; round += 1) {
      const startMs = performance.now();
      await action(round);
      times.push(performance.now() - startMs);
    }
    return quantile(times, 0.5);
  }

  async #failover(): Promise<void> {
    const { agents } = this.#size;
    const nodes = await this.#cluster.nodes();
    const before = await this.#cluster.load();
    process.kill((await this.#cluster.usage(leaderOf(nodes), 'tsmanager')).pid, 'SIGKILL');
    const startMs = performance.now();
    await this.#untilLoad(
      'all agents have reconnected',
      ({ connected, sessions }) => connected === agents && sessions >= before.sessions + agents,
    );
    this.#report('failover: all agents reconnected, s', (performance.now() - startMs) / 1000);
    await sleep(failoverWatchMs);
    const after = await this.#cluster.load();
    this.#report('failover: sessions per agent', (after.sessions - before.sessions) / agents);
    this.#report(
      'failover: tasks started or stopped',
      after.assigned + after.stopped - before.assigned - before.stopped,
    );
    this.#report('failover: nodes marked down', await this.#markedDownSince(nodes));
  }

  /** Nothing else changes a simulated node, so this also counts those that are ready again. */
  async #markedDownSince(before: readonly Node[]): Promise<number> {
    const versions = new Map(before.map(({ id, version }) => [id, version]));
    return (await this.#cluster.nodes()).filter(
      ({ id, version, status, spec }) =>
        status.state !== 'READY' || (spec.availability === 'ACTIVE' && version !== versions.get(id)),
    ).length;
  }

  async #phase(name: string, action: () => Promise<void>): Promise<void> {
    const cluster = this.#cluster;
    const leader = leaderOf(await cluster.nodes());
    const read = async (): Promise<Record<string, number>> => ({
      duration: performance.now(),
      'leader CPU': (await cluster.usage(leader, 'tsmanager')).cpuMs,
      'real agent CPU': (await cluster.usage(cluster.worker, 'tsagent')).cpuMs,
      'load generator CPU': (await cluster.load()).cpuMs,
    });
    const before = await read();
    await action();
    for (const [measure, ms] of Object.entries(await read()))
      this.#report(`${name}: ${measure}, s`, (ms - (before[measure] ?? 0)) / 1000);
  }

  async #create(names: readonly string[]): Promise<Service[]> {
    const changes = names.map((name) => {
      const task = { container: { image, env: [`SERVICE=${name}`] }, networks: [{ network }] };
      return { action: 'CREATE' as const, object: { service: { spec: { name, replicas: 0, task } } } };
    });
    return (await this.#cluster.control.change({ changes })).objects.flatMap(({ service }) => service ?? []);
  }

  /** The request that `tsctl service scale` sends. */
  async #setReplicas(services: readonly Service[], replicasOf: (at: number) => number): Promise<void> {
    const changes = services.map(({ id, spec }, at) => ({
      action: 'UPDATE' as const,
      object: { service: { id, spec: { ...spec, replicas: replicasOf(at) } } },
    }));
    await this.#cluster.control.change({ changes });
  }

  async #untilLoad(what: string, test: (status: LoadStatus) => boolean | Promise<boolean>): Promise<void> {
    let printedAtMs = performance.now();
    await this.#until(what, async () => {
      const status = await this.#cluster.load();
      if (performance.now() - printedAtMs > progressPeriodMs) {
        printedAtMs = performance.now();
        console.error(`    waiting until ${what}: ${JSON.stringify(status)}`);
      }
      return test(status);
    });
  }

  async #until(what: string, test: () => Promise<boolean>): Promise<void> {
    await until(what, async () => (await test()) || undefined, { timeoutMs: 1000 * this.#size.timeout, pauseMs: 100 });
  }
}

function leaderOf(nodes: readonly Node[]): string {
  return nodes.find(({ manager }) => manager?.leader)?.description.hostname ?? 'h1';
}
