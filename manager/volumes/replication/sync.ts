/** Brings one node's copies of a group's volumes up to date. */
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import { hasBadDisk, hasBadPool } from '../../../proto/model/health/conditions.ts';
import { describeFault } from '../../../proto/model/health/faults/fault.ts';
import type { Replication } from '../../../proto/model/index.ts';
import {
  commonSnapshot,
  type ReplicaState,
  type VolumeGeneration,
} from '../../../proto/model/data/replication-steps.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { placeOf } from '../placement/data-faults.ts';
import { Volumes } from '../volumes.ts';
import { withDeadline } from '../../store/jobs.ts';
import { replicationHoldOn } from '../hold.ts';
import { describeAll, describeData } from '../inventory/node-inventory.ts';
import {
  generationOf,
  inspect,
  inspectPool,
  rethrowNamed,
  runStep,
  update,
  type Inspection,
  type StepContext,
} from './context.ts';
import { withHealth } from './standbys.ts';
import {
  createdAtMsOf,
  divergedGeneration,
  edit,
  hasCleanupOn,
  hasDiverged,
  hasLostHistory,
  hostnameOf,
  newStandby,
  raiseGeneration,
  standbyOn,
  withReceiver,
  withStandby,
} from './state.ts';
import { keepUnlisted } from './unlisted.ts';

const hourMs = 3_600_000;
const transferMsMax = { incremental: hourMs, full: 48 * hourMs };

export interface CopyRequest {
  /** The volumes to copy, which must all have the same owner. */
  readonly sources: readonly string[];
  readonly toId: string;
  /** Whether this is the final copy of a move, for which no container may be using the volumes. */
  readonly isFinal?: boolean;
  /** If true, the copy fails with `PauseNeeded` rather than pause a container. */
  readonly withoutPause?: boolean;
}

export interface CopyResult {
  /** The ID of the snapshot that was sent, by volume name. */
  readonly snapshots: Readonly<Record<string, string>>;
  readonly bytes: number;
}

/** An error on the owner's side, which would also occur with any other standby. */
export class OwnerError extends AppError {
  /** The volumes that are not in the owner's btrfs pool yet, and must be moved there before they can be replicated. */
  readonly plain: readonly string[];

  constructor(cause: unknown, plain: readonly string[] = []) {
    const { code, message } = toAppError(cause);
    super(code, message, cause);
    this.plain = plain;
  }
}

export class PauseNeeded extends OwnerError {
  constructor() {
    super(new AppError('failedPrecondition', 'several volumes have changed, so their containers must be paused'));
  }
}

/** Shared by the jobs that copy from the same volumes, so that none prunes a snapshot that another is sending. */
export class Transfers {
  readonly lock = new KeyedLock();
  readonly inFlight = new Set<CopyResult['snapshots']>();
  /** How many transfers in a row were refused, by volume and receiving node. */
  readonly refusals = new Map<string, number>();
}

/**
 * Whether the owner's volume descends from every snapshot that a standby has, and so may overwrite it. Times order only the snapshots of one
 * history, so a diverged snapshot counts only if the owner has that same snapshot.
 */
export function isUpToDate({ id: source, standbys }: Replication, owner: ReplicaState, view: View): boolean {
  return standbys.every((standby) => {
    const id = standby.snapshot?.id;
    if (hasDiverged(source, standby, view) && ![owner.basis, ...owner.snapshots].includes(id)) return false;
    return createdAtMsOf(id) <= createdAtMsOf(owner.basis);
  });
}

/** Records what a standby really has if the record cannot be true, as after a restore of the cluster or with a new disk. */
export function followDisk(tx: Transaction, records: readonly Replication[], nodeId: string, disk: Inspection): void {
  const isLacking = (record: Replication): boolean => {
    const id = standbyOn(record, nodeId)?.snapshot?.id;
    return id !== undefined && !disk.of(record.id).snapshots.includes(id);
  };
  const isAhead = (record: Replication): boolean =>
    hasLostHistory(record.id, disk.of(record.id), tx.view, standbyOn(record, nodeId)?.sentGeneration);
  if (!records.some((record) => isLacking(record) || isAhead(record))) return;
  const timesOf = ({ id }: Replication): number[] => disk.of(id).snapshots.map(createdAtMsOf);
  // Give the snapshots a common time only if each volume has exactly one, because only a completed and pruned round shows that they belong
  // together.
  const isOneRound = records.every((record) => timesOf(record).length === 1);
  for (const before of records) {
    const id = disk.of(before.id).snapshots.at(-1);
    const takenAtMs = isOneRound ? Math.max(...records.flatMap(timesOf)) : createdAtMsOf(id);
    edit(tx, before.id, (record) => {
      // The target of a move may be no standby yet.
      const standby = standbyOn(record, nodeId) ?? newStandby({ nodeId, hostname: hostnameOf(tx.view, nodeId) });
      if (standby.snapshot?.id !== standbyOn(before, nodeId)?.snapshot?.id) return record;
      const { snapshot: recorded, ...empty } = standby;
      if (recorded === undefined && !isAhead(record)) return record;
      // A higher generation means that the snapshot may come from another owner or a restore, in a state that the managers have given up.
      const seen = disk.of(record.id).generation;
      const found = seen > (recorded?.generation ?? 0) ? divergedGeneration : seen;
      const generation = recorded !== undefined && recorded.id === id ? recorded.generation : found;
      return withStandby(record, id === undefined ? empty : { ...empty, snapshot: { id, takenAtMs, generation } });
    });
    if (!isAhead(before)) continue;
    // The divergence is recorded now, so accept the node's generation. Otherwise the divergence would be found again.
    raiseGeneration(tx, before.id, disk.of(before.id).generation);
    edit(tx, before.id, (record) => withReceiver(tx, record, nodeId));
  }
}

/** Takes one snapshot of all the volumes, sends it to the target node, and records it once that node has synced all of it. */
export function copySnapshot(
  context: StepContext,
  request: CopyRequest,
  transfers = new Transfers(),
): Promise<CopyResult> {
  return new Round(context, request, transfers).run();
}

class Round {
  readonly #context: StepContext;
  readonly #request: CopyRequest;
  readonly #transfers: Transfers;
  readonly #start: View;
  readonly #ownerId: string;

  constructor(context: StepContext, request: CopyRequest, transfers: Transfers) {
    this.#context = context;
    this.#request = request;
    this.#transfers = transfers;
    this.#start = context.store.view();
    this.#ownerId = this.#start.get('VOLUME', request.sources[0] ?? '')?.ownerNodeId ?? '';
  }

  async run(): Promise<CopyResult> {
    const context = this.#context;
    const { sources, toId } = this.#request;
    const records = this.#records(this.#start);
    const target = await inspectPool(context, toId, sources);
    await update(context, (tx) => followDisk(tx, records, toId, target));
    const { owner, takenAtMs, snapshots } = await this.#onOwner(() => this.#snapshot(target)).catch(
      (error: unknown) => {
        throw error instanceof OwnerError ? error : new OwnerError(error);
      },
    );
    let bytes = 0;
    try {
      // Read the generations first, so that none is higher than the one that is announced.
      const volumes = sources.map((source) => generationOf(context, source));
      await update(context, (tx) => this.#announce(tx));
      for (const volume of volumes) bytes += await this.#send(volume, snapshots[volume.name] ?? '', owner, target);
      await update(context, (tx) => this.#record(tx, snapshots, takenAtMs));
    } finally {
      this.#transfers.inFlight.delete(snapshots);
      if (this.#request.isFinal !== true) await this.#prune(snapshots);
    }
    return { snapshots, bytes };
  }

  /**
   * The replication records of the volumes. Throws if a volume has changed since the round began, or if another operation or a pending
   * cleanup blocks it.
   */
  #records(view: View): Replication[] {
    return this.#request.sources.map((source) => {
      const [record, volume] = [view.get('REPLICATION', source), view.get('VOLUME', source)];
      const hold = replicationHoldOn(source, view);
      if (hold !== undefined) throw new AppError('unavailable', hold.reason);
      const isSame =
        volume?.ownerNodeId === this.#ownerId && record?.lineage === this.#start.get('REPLICATION', source)?.lineage;
      if (record === undefined || !isSame || volume.isUnverified)
        throw new AppError('unavailable', `${describeData(source, this.#start)} changed while it was copied`);
      const unclean = [this.#ownerId, this.#request.toId].find((nodeId) => hasCleanupOn(record, nodeId));
      if (unclean !== undefined)
        throw new AppError(
          'unavailable',
          `${hostnameOf(view, unclean)} is still cleaning up an earlier copy of ${describeData(source, this.#start)}`,
        );
      return record;
    });
  }

  #onOwner<T>(work: () => Promise<T>): Promise<T> {
    return this.#transfers.lock.run(`${this.#ownerId} ${this.#request.sources.join()}`, work);
  }

  async #snapshot(
    target: Inspection,
  ): Promise<{ owner: Inspection; takenAtMs: number; snapshots: CopyResult['snapshots'] }> {
    const context = this.#context;
    const { sources, isFinal = false, withoutPause = false } = this.#request;
    // Read the records before inspecting the owner, because a snapshot that is recorded after the inspection would make the owner seem
    // behind.
    const records = this.#records(context.store.view());
    const owner = await inspect(context, this.#ownerId, sources);
    // This comes before `#checkOwner`, which lists the owner in `sourceNodeId`.
    await keepUnlisted(context, sources, { nodeId: this.#ownerId, disk: owner, owner });
    await this.#checkOwner(records, owner, target);
    await keepUnlisted(context, sources, { nodeId: this.#request.toId, disk: target, owner });
    const takenAtMs = Math.floor(context.clock.now());
    const known = sources.flatMap((source) => [
      owner.of(source).basis,
      ...owner.of(source).snapshots,
      ...target.of(source).snapshots,
    ]);
    const id = `${Math.max(takenAtMs, ...known.map((one) => createdAtMsOf(one) + 1))}-${context.store.view().version}`;
    const volumes = sources.map((source) => generationOf(context, source));
    const step = { type: 'snapshot', volumes, id, isFinal, ...(withoutPause && { withoutFreeze: true }) } as const;
    const { snapshots = {}, needsFreeze } = await runStep(context, this.#ownerId, step);
    if (needsFreeze === true) throw new PauseNeeded();
    // Only a new snapshot shows that a pool works although its test fails. A pool that has stopped committing may hide changes.
    const ids = Object.values(snapshots);
    const isInDoubt = hasBadPool(context.store.view().get('NODE', this.#ownerId)) && !ids.includes(id);
    if (isInDoubt && sources.every((source) => target.of(source).snapshots.includes(snapshots[source] ?? '')))
      throw new AppError('failedPrecondition', `the pool of ${hostnameOf(this.#start, this.#ownerId)} fails its test`);
    this.#transfers.inFlight.add(snapshots);
    // An earlier snapshot that the target lacks is still worth sending, but counts only for the time at which it was taken.
    const currentAtMs = isInDoubt ? Math.min(takenAtMs, Math.max(...ids.map(createdAtMsOf))) : takenAtMs;
    return { owner, takenAtMs: currentAtMs, snapshots };
  }

  async #checkOwner(records: readonly Replication[], owner: Inspection, target: Inspection): Promise<void> {
    const hostname = hostnameOf(this.#start, this.#ownerId);
    const behind = records.filter((one) => !isUpToDate(one, owner.of(one.id), this.#start)).map(({ id }) => id);
    // Record nothing from an owner with a bad disk that seems to lack data, because it may only be unable to read it.
    const isLacking = behind.length > 0 || records.some(({ id }) => owner.of(id).volume !== 'pooled');
    if (isLacking && hasBadDisk(this.#context.store.view().get('NODE', this.#ownerId)))
      throw new AppError('failedPrecondition', `${hostname} has a bad disk, and does not find the newest data`);
    await update(this.#context, (tx) => {
      for (const { id } of this.#records(tx.view)) {
        const found = {
          isOwnerBehind: behind.includes(id),
          ...(owner.of(id).volume === 'plain' && { pooledNodeId: '' }),
          // `keepUnlisted` cannot see the snapshots in an unusable pool, so it must look again. `isOwnerBehind` needs the node's ID.
          ...((owner.obstacle === undefined || behind.includes(id)) && { sourceNodeId: this.#ownerId }),
        };
        edit(tx, id, (record) => ({ ...record, ...found }));
        // A volume without a generation gets one, or its snapshots would count as diverged after its first change of owner.
        raiseGeneration(tx, id, Math.max(1, owner.of(id).generation, target.of(id).generation));
      }
    });
    const fail = (message: string, plain?: string[]): OwnerError =>
      new OwnerError(new AppError('failedPrecondition', message), plain);
    const [source] = behind;
    if (source !== undefined) {
      const params = placeOf(source, this.#ownerId, new Volumes(this.#start));
      throw fail(describeFault({ kind: 'data-behind', params }));
    }
    if (owner.obstacle !== undefined) throw fail(`${hostname}: ${owner.obstacle}`);
    const plain = this.#request.sources.filter((one) => owner.of(one).volume === 'plain');
    if (plain.length > 0) throw fail(`${describeAll(plain, this.#start)} is not in the pool of ${hostname} yet`, plain);
  }

  /**
   * Lists the target before it receives anything, so that the records account for a transfer that is interrupted. It also clears the
   * owner's error: the transfer may take hours, and the new snapshot already shows that the owner is healthy.
   */
  #announce(tx: Transaction): void {
    for (const { id } of this.#records(tx.view))
      edit(tx, id, (record) => ({ ...withReceiver(tx, record, this.#request.toId), error: '' }));
  }

  async #send(volume: VolumeGeneration, snapshot: string, owner: Inspection, target: Inspection): Promise<number> {
    const source = volume.name;
    if (target.of(source).snapshots.includes(snapshot)) return 0;
    const { toId } = this.#request;
    const { refusals } = this.#transfers;
    const key = `${source} ${toId}`;
    const refused = refusals.get(key) ?? 0;
    // After repeated refusals, occasionally send a full snapshot instead of an incremental one, because the parent snapshot may be damaged.
    // A full transfer is costly and does not help against other causes, so it is tried rarely.
    const parent = refused % 20 === 2 ? undefined : commonSnapshot(owner.of(source), target.of(source));
    const transfer = { volume, snapshot, parent };
    const what = `the transfer of ${describeData(source, this.#start)} to ${hostnameOf(this.#start, toId)}`;
    const durationMs = transferMsMax[parent === undefined ? 'full' : 'incremental'];
    const [{ bytes = 0 }] = await withDeadline(this.#context, { what, durationMs }, (signal) =>
      this.#context.steps.pair(
        { nodeId: this.#ownerId, step: { type: 'send', ...transfer } },
        { nodeId: toId, step: { type: 'receive', ...transfer } },
        signal,
      ),
    ).catch((error: unknown) => {
      if (toAppError(error).code === 'failedPrecondition') refusals.set(key, refused + 1);
      return rethrowNamed(
        error,
        `${what} from ${hostnameOf(this.#start, this.#ownerId)} was cut off, and starts again`,
      );
    });
    refusals.delete(key);
    return bytes;
  }

  #record(tx: Transaction, snapshots: CopyResult['snapshots'], takenAtMs: number): void {
    const { toId: nodeId } = this.#request;
    for (const record of this.#records(tx.view)) {
      const snapshot = {
        id: snapshots[record.id] ?? '',
        takenAtMs,
        generation: tx.get('VOLUME', record.id)?.generation ?? 0,
      };
      const standby = standbyOn(record, nodeId) ?? newStandby({ nodeId, hostname: hostnameOf(tx.view, nodeId) });
      tx.update('REPLICATION', {
        ...withStandby(record, withHealth({ ...standby, snapshot, error: '' }, tx.nowMs)),
        error: '',
      });
    }
  }

  /**
   * Deletes the snapshots that the owner and the target do not need. This also runs after a failure, which would otherwise leave a snapshot
   * for every attempt. Errors are ignored, because the next round prunes again.
   */
  async #prune(snapshots: CopyResult['snapshots']): Promise<void> {
    const context = this.#context;
    const { sources, toId } = this.#request;
    const prune = async (
      nodeId: string,
      keepOf: (record: Replication) => (string | undefined)[] | undefined,
    ): Promise<void> => {
      for (const source of sources) {
        const record = this.#records(context.store.view()).find(({ id }) => id === source);
        const keep = record && keepOf(record)?.filter((id) => id !== undefined);
        if (keep !== undefined)
          await runStep(context, nodeId, { type: 'prune', volume: generationOf(context, source), keep });
      }
    };
    const onOwner = ({ id, standbys }: Replication): (string | undefined)[] => [
      ...standbys.map(({ snapshot }) => snapshot?.id),
      ...[snapshots, ...this.#transfers.inFlight].map((sent) => sent[id]),
    ];
    // Always keep the new snapshot on the target, because a store write that seemed to fail may still be committed.
    const onTarget = (record: Replication): (string | undefined)[] | undefined => {
      const recorded = standbyOn(record, toId)?.snapshot?.id;
      return recorded === undefined ? undefined : [recorded, snapshots[record.id]];
    };
    await Promise.allSettled([this.#onOwner(() => prune(this.#ownerId, onOwner)), prune(toId, onTarget)]);
  }
}
