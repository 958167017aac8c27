import type { Clock, Log } from '../../../proto/base/index.ts';
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import type {
  ReplicaState,
  ReplicationReply,
  ReplicationStep,
  RoleStep,
} from '../../../proto/model/data/replication-steps.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { ByteStreams } from '../../host/index.ts';
import type { Runtime } from '../../runtime/index.ts';
import { Marker } from '../move/marker.ts';
import type { NodeStorage } from '../storage/node-storage.ts';
import { CheckpointTransfers } from './checkpoints.ts';
import { Conversion } from './convert.ts';
import { Replica, replicaNames, type ReplicaOptions } from './replica.ts';
import { activate, demote, keep } from './roles.ts';
import { receive, seal, send, takeSnapshots, type Freeze } from './snapshots.ts';

export interface ReplicaStepsOptions extends ReplicaOptions {
  readonly runtime: ReplicaOptions['runtime'] & Pick<Runtime, 'whileFrozen'>;
  readonly storage: Pick<NodeStorage, 'receive'>;
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
}

type StepOf<Type> = ReplicationStep & { readonly type: Type };
type VolumeStep = Exclude<ReplicationStep, { type: 'inspect' | 'snapshot' }>;

const freezeMsMax = 5000;
const noPool = 'this node has no pool for replicated volumes';
/** The step types that cancel a volume's running steps, so that a stream from a dead node cannot delay a failover. */
const superseding: readonly ReplicationStep['type'][] = ['convert', 'receive', 'activate', 'demote', 'drop'];

/** Runs this node's steps of volume replication, as the leader directs. */
export class ReplicaSteps {
  readonly #options: ReplicaStepsOptions;
  readonly #lock = new KeyedLock();
  readonly #running = new Map<AbortController, string>();
  readonly #checkpoints: CheckpointTransfers;
  readonly #unsubscribe: (() => void) | undefined;

  constructor(options: ReplicaStepsOptions) {
    this.#checkpoints = new CheckpointTransfers(options.clock);
    this.#options = { ...options, isInUse: (path) => this.#checkpoints.uses(path) };
    this.#unsubscribe = options.volumes.pool?.onFull(() => {
      this.#freeSpace().catch((err: unknown) => options.log.warn({ err }, 'cannot delete snapshots'));
    });
  }

  stop(): void {
    this.#unsubscribe?.();
  }

  async run(step: ReplicationStep, streams: ByteStreams): Promise<ReplicationReply> {
    if (step.type === 'inspect') return this.#inspect(step);
    if (step.type === 'snapshot') return this.#snapshot(step, streams.signal);
    const { name, generation } = step.volume;
    const replica = this.#replica(name);
    replica.requireGeneration(generation);
    if (step.type === 'serve' || step.type === 'load')
      return this.#checkpoints.run(replica, step, streams).then(() => ({}));
    if (superseding.includes(step.type))
      for (const [other, volume] of this.#running)
        if (volume === name) other.abort(replica.refusal(`is needed for another step (${step.type})`));
    const superseded = new AbortController();
    const signal = AbortSignal.any([streams.signal, superseded.signal]);
    this.#running.set(superseded, name);
    try {
      // Run `send` without the volume's lock, so that a snapshot can be sent to several standby nodes at once.
      if (step.type === 'send') return { bytes: await send(replica, step, { ...streams, signal }) };
      return await this.#lock.run(name, async () => {
        signal.throwIfAborted();
        // `prune` and `drop` only check the volume's generation, which rises with each change of its owner, without recording it. They must
        // work on a full disk and leave no record behind.
        if (['prune', 'drop'].includes(step.type)) replica.requireGeneration(generation);
        else await advance(replica, generation);
        return this.#change(replica, step, { ...streams, signal });
      });
    } finally {
      this.#running.delete(superseded);
    }
  }

  async #change(replica: Replica, step: VolumeStep, streams: ByteStreams): Promise<ReplicationReply> {
    const { clock } = this.#options;
    if (step.type === 'convert') {
      if (!replica.isBeingRead) await new Conversion(replica, clock).run(step.isFinal === true, streams.signal);
      return replica.subvolume === undefined && replica.isBeingRead ? { isBusy: true } : {};
    }
    if (step.type === 'seal') await seal(replica, step.snapshot);
    else if (step.type === 'receive') await receive(replica, step, streams, clock);
    else if (step.type === 'prune') await replica.prune(step.keep);
    else if (step.type === 'activate' || step.type === 'demote') return this.#changeRole(replica, step);
    else if (step.type === 'keep') return { kept: await keep(replica, step) };
    else if (step.type === 'drop') {
      await this.#checkpoints.cancel(replica.refusal('is no longer replicated on this node'), replica.name);
      await new Conversion(replica, clock).discard();
      for (const name of step.names ?? []) await replica.volumes.checkpoints.remove(name);
      await replica.drop();
    } else throw new AppError('unsupported', `unknown step ${step.type}; upgrade this node`);
    return {};
  }

  async #changeRole(replica: Replica, step: RoleStep): Promise<ReplicationReply> {
    const { volumes, storage } = this.#options;
    await new Conversion(replica, this.#options.clock).discard();
    if (step.type === 'demote') await demote(replica, step);
    else await activate(replica, step);
    // Remove the marker file which says that this node's copy was moved away, because the copy that it describes has been replaced or
    // removed.
    await new Marker(replica.name, this.#options).remove();
    if (step.type === 'activate')
      await storage.receive({ id: '', sources: [replica.name], anonymous: {}, replaceable: [] });
    return { kept: volumes.find(step.keepAs)?.name };
  }

  async #inspect({ names, withTwin }: StepOf<'inspect'>): Promise<ReplicationReply> {
    const { pool } = this.#options.volumes;
    if (pool === undefined) return { replicas: {}, obstacle: noPool };
    const obstacle = await pool.obstacle();
    const findsTwins = withTwin === true && pool.isMounted;
    if (findsTwins) await pool.sync();
    const stateOf = (replica: Replica): ReplicaState => ({
      ...replica.state,
      ...(findsTwins && { twin: replica.twins().at(-1) }),
    });
    return { replicas: Object.fromEntries(names.map((name) => [name, stateOf(this.#replica(name))])), obstacle };
  }

  #snapshot(
    { volumes, id, isFinal, withoutFreeze }: StepOf<'snapshot'>,
    signal: AbortSignal,
  ): Promise<ReplicationReply> {
    const freeze: Freeze = (ids, work) => this.#options.runtime.whileFrozen(ids, { timeoutMs: freezeMsMax }, work);
    const names = [...new Set(volumes.map(({ name }) => name))].toSorted();
    return this.#locked(names, async () => {
      signal.throwIfAborted();
      for (const { name, generation } of volumes) await advance(this.#replica(name), generation);
      const replicas = names.map((name) => this.#replica(name));
      if (isFinal === true) for (const replica of replicas) replica.requireUnused();
      const snapshots = await takeSnapshots(replicas, id, withoutFreeze === true ? undefined : freeze);
      return snapshots === undefined ? { needsFreeze: true } : { snapshots };
    });
  }

  /**
   * Frees pool space by deleting the old snapshots of this node's writable volumes, which only make the next transfer shorter. Standby
   * copies are kept.
   */
  async #freeSpace(): Promise<void> {
    await this.#checkpoints.cancel(new AppError('exhausted', 'not enough space in the pool of replicated volumes'));
    for (const replica of replicaNames(this.#options).map((name) => this.#replica(name))) {
      if (replica.subvolume === undefined) continue;
      await this.#lock.run(replica.name, async () => {
        await replica.pool.sync();
        const {
          state: { snapshots },
          origins,
        } = replica;
        const twins = replica.twins();
        await replica.sweep(snapshots.filter((id) => !origins.includes(id) || twins.includes(id)));
        await replica.pool.sync();
      });
    }
  }

  #locked<Result>([name, ...others]: readonly string[], work: () => Promise<Result>): Promise<Result> {
    return name === undefined ? work() : this.#lock.run(name, () => this.#locked(others, work));
  }

  #replica(name: string): Replica {
    const { pool } = this.#options.volumes;
    if (pool === undefined) throw new AppError('unsupported', noPool);
    return new Replica(name, pool, this.#options);
  }
}

/**
 * Checks a step against the volume's generation, the number that rises with each change of its owner. An older generation is refused, and a
 * newer one is saved before the step does anything.
 */
async function advance(replica: Replica, generation: number): Promise<void> {
  replica.requireGeneration(generation);
  const { generation: known, heldBy } = replica.record;
  if (generation > known || heldBy !== undefined) await replica.update({ generation, heldBy: undefined });
}
