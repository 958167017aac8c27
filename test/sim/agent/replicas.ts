import { sleep, untilAborted, type Clock } from '../../../proto/base/index.ts';
import type { PrefetchStep } from '../../../proto/model/images/prefetch.ts';
import { volumeOptionsOf } from '../../../proto/model/data/replication-options.ts';
import {
  keptLabel,
  type ReplicaState,
  type ReplicationReply,
  type ReplicationStep,
  type RoleStep,
} from '../../../proto/model/data/replication-steps.ts';
import type { StepCall, Steps } from '../../../proto/model/data/steps.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import type { SimulatedHost } from './host.ts';

type Agent = Parameters<Parameters<SimulatedHost['inAgent']>[0]>[0];

const delayMs = 20;

/** One host's pool. A snapshot is a copy of the volume's rows. */
export class FakePool {
  /** Why the host cannot have a pool. */
  obstacle: string | undefined;
  imageError: string | undefined;
  /** How often a real agent would have frozen containers for a snapshot. */
  freezes = 0;
  /** The images that it was told to fetch. */
  readonly images = new Set<string>();
  replicas = new Map<string, { generation: number; activated?: number; snapshots: Map<string, readonly string[]> }>();
  readonly #host: SimulatedHost;

  constructor(host: SimulatedHost) {
    this.#host = host;
  }

  /** The rows of each snapshot of a volume, oldest first. */
  snapshotsOf(name: string): (readonly string[])[] {
    return [...(this.replicas.get(name)?.snapshots.values() ?? [])];
  }

  async run(step: ReplicationStep, agent: Agent, sent?: readonly string[]): Promise<ReplicationReply> {
    await this.#host.faults.use('pool');
    if (step.type === 'inspect') {
      const states = (step.names ?? []).map((name) => {
        const state = this.#state(name, agent);
        const isTwin = step.withTwin === true && this.#equals(name, state.basis ?? '');
        return [name, { ...state, ...(isTwin && { twin: state.basis }) }];
      });
      return { replicas: Object.fromEntries(states), obstacle: this.obstacle };
    }
    for (const { name, generation } of step.type === 'snapshot' ? step.volumes : [step.volume]) {
      if (generation < this.#replica(name).generation) throw new Error(`volume ${name} has a newer generation`);
      this.#replica(name).generation = generation;
      if (step.type === 'seal' || ('isFinal' in step && step.isFinal)) this.#requireUnused(name);
    }
    if (step.type === 'snapshot') {
      const changed = step.volumes.filter(({ name }) => !this.#equals(name, this.#basis(name) ?? ''));
      if (step.withoutFreeze === true && changed.length > 1) return { needsFreeze: true };
      if (step.withoutFreeze !== true && changed.length > 0 && step.volumes.length > 1) this.freezes += 1;
      return { snapshots: Object.fromEntries(step.volumes.map(({ name }) => [name, this.#snapshot(name, step.id)])) };
    }
    const { name } = step.volume;
    const { snapshots } = this.#replica(name);
    if (step.type === 'convert' && step.isFinal) this.#setBasis(name, '');
    if (step.type === 'receive') snapshots.set(step.snapshot, sent ?? []);
    if (step.type === 'prune') for (const id of snapshots.keys()) if (!step.keep.includes(id)) snapshots.delete(id);
    if (step.type === 'drop') this.replicas.delete(name);
    if (step.type === 'seal' && !this.#equals(name, step.snapshot)) throw new Error(`volume ${name} has changed`);
    return 'keepAs' in step ? this.#changeRole(step, agent) : {};
  }

  rowsOf(name: string, snapshot: string): readonly string[] {
    const rows = this.replicas.get(name)?.snapshots.get(snapshot);
    if (rows === undefined) throw new AppError('failedPrecondition', `volume ${name} has no snapshot ${snapshot}`);
    return rows;
  }

  #replica(name: string): NonNullable<ReturnType<FakePool['replicas']['get']>> {
    const replica = this.replicas.get(name) ?? { generation: 0, snapshots: new Map() };
    this.replicas.set(name, replica);
    return replica;
  }

  /** In the volume's directory, so that it goes with the volume. A volume without one is not in the pool. */
  #basis(name: string): string | undefined {
    return this.#host.machine.disk.read(`${stateDirectory}/volumes/${name}/basis`);
  }

  #setBasis(name: string, id: string): void {
    this.#host.machine.disk.put(`${stateDirectory}/volumes/${name}/basis`, id);
    this.#host.machine.disk.syncNames();
  }

  #state(name: string, { volumes }: Agent): ReplicaState {
    const { generation = 0, snapshots = new Map() } = this.replicas.get(name) ?? {};
    const isCreatedInPool = this.obstacle === undefined && volumeOptionsOf(volumes.find(name)?.labels ?? {}).copies > 1;
    if (isCreatedInPool && this.#basis(name) === undefined) this.#setBasis(name, '');
    const basis = this.#basis(name);
    const other = volumes.find(name) === undefined ? 'none' : 'plain';
    const volume = basis === undefined ? other : 'pooled';
    const containerName = this.#runningOn(name).find(({ config }) => !config.taskId)?.name;
    return { generation, volume, snapshots: [...snapshots.keys()], basis: basis || undefined, containerName };
  }

  #equals(name: string, snapshot: string): boolean {
    return this.#replica(name).snapshots.get(snapshot)?.join() === (this.#host.disk.rows.get(name) ?? []).join();
  }

  #snapshot(name: string, id: string): string {
    const basis = this.#basis(name);
    if (basis === undefined) throw new Error(`volume ${name} is not in the pool`);
    if (this.#equals(name, basis)) return basis;
    this.#replica(name).snapshots.set(id, this.#host.disk.rows.get(name) ?? []);
    this.#setBasis(name, id);
    return id;
  }

  #runningOn(name: string): ReturnType<SimulatedHost['containers']['list']> {
    const running = this.#host.containers.list().filter(({ status }) => status === 'running');
    return running.filter(({ mounts }) => mounts.some((mount) => mount.name === name));
  }

  #requireUnused(name: string): void {
    if (this.#runningOn(name).length > 0) throw new Error(`volume ${name} is in use`);
  }

  async #changeRole({ type, volume, snapshot, keepAs }: RoleStep, agent: Agent): Promise<ReplicationReply> {
    const { volumes, runtime, node } = agent;
    const { name, generation } = volume;
    const create = async (as: string, rows: readonly string[]): Promise<void> => {
      const labels = as === name ? {} : { [keptLabel]: name };
      await volumes.ensure({ name: as, driver: 'local', driverOptions: {}, labels });
      this.#host.disk.rows.set(as, rows);
      await node.storage.receive({ id: '', sources: [as], anonymous: {}, replaceable: [] });
    };
    const isRepeated = type === 'activate' && this.#replica(name).activated === generation;
    const rows = type === 'demote' ? [] : this.rowsOf(name, snapshot);
    if (type === 'keep') await create(keepAs, rows);
    else if (!isRepeated && volumes.find(name) !== undefined) {
      this.#requireUnused(name);
      if (!this.#equals(name, snapshot)) await create(keepAs, this.#host.disk.rows.get(name) ?? []);
      for (const id of volumes.users(name)) await runtime.remove(id);
      await volumes.remove(name);
    }
    if (type === 'activate' && !isRepeated) {
      await create(name, rows);
      this.#setBasis(name, snapshot);
      this.#replica(name).activated = generation;
    }
    return { kept: volumes.find(keepAs)?.name };
  }
}

/** Simulates the agents' steps of replication, which need btrfs. A step on a host that is cut off never returns. */
export class FakeReplicas {
  /** Runs before a step. It may throw, or hold the step back. */
  beforeStep: ((step: ReplicationStep, host: SimulatedHost) => unknown) | undefined;
  /** Runs after a step. A fault that it injects loses the reply. */
  afterStep: ((step: ReplicationStep, host: SimulatedHost) => unknown) | undefined;
  readonly #pools: ReadonlyMap<SimulatedHost, FakePool>;
  readonly #clock: Clock;

  readonly steps: Steps<ReplicationStep, ReplicationReply> = {
    run: (call, signal) => this.#run(call, signal),
    pair: async (send, receive, signal) => {
      if (send.step.type !== 'send') throw new AppError('invalid', 'the first of a pair must send');
      const sent = await this.#run(send, signal);
      const { volume, snapshot, parent } = send.step;
      if (parent !== undefined) this.#find(receive.nodeId)[1].rowsOf(volume.name, parent);
      const rows = this.#find(send.nodeId)[1].rowsOf(volume.name, snapshot);
      return [{ ...sent, bytes: rows.join().length }, await this.#run(receive, signal, rows)];
    },
  };

  readonly prefetchSteps: Steps<PrefetchStep, unknown> = {
    run: async ({ nodeId, step }) => {
      const [, { images, imageError }] = this.#find(nodeId);
      if (imageError !== undefined) throw new AppError('failedPrecondition', `${nodeId}: ${imageError}`);
      for (const { image } of step.containers) images.add(image);
    },
    pair: () => Promise.reject(new AppError('invalid', 'a prefetch has no pair')),
  };

  constructor(hosts: readonly SimulatedHost[], clock: Clock) {
    this.#pools = new Map(hosts.map((host) => [host, new FakePool(host)]));
    this.#clock = clock;
  }

  of(host: SimulatedHost): FakePool {
    return this.#find(host.nodeId)[1];
  }

  #find(nodeId: string): [SimulatedHost, FakePool] {
    const found = [...this.#pools].find(([host]) => host.nodeId === nodeId);
    if (found === undefined) throw new AppError('unavailable', `node ${nodeId} is not connected`);
    return found;
  }

  async #run(
    { nodeId, step }: StepCall<ReplicationStep>,
    signal: AbortSignal,
    sent?: readonly string[],
  ): Promise<ReplicationReply> {
    const [host, pool] = this.#find(nodeId);
    const travel = async (): Promise<void> => {
      await sleep(this.#clock, delayMs, signal);
      if (host.isReachable && host.hasAgent) return;
      await sleep(this.#clock, 5000, signal);
      throw new AppError('unavailable', `the connection to ${nodeId} was lost`);
    };
    const refuse = (error: Error): never => {
      throw signal.aborted ? error : new AppError('failedPrecondition', `${nodeId}: ${error.message}`);
    };
    await untilAborted((async () => this.beforeStep?.(step, host))(), signal).catch(refuse);
    await travel();
    const done = new Promise<ReplicationReply>((resolve) =>
      host.inAgent((agent) => resolve(agent.node.monitor.checkOnFailure(pool.run(step, agent, sent)))),
    );
    const reply = await untilAborted(done, signal).catch(refuse);
    void this.afterStep?.(step, host);
    await travel();
    return reply;
  }
}
