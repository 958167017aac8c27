/** Reads and edits `Replication` records, and keeps them consistent when other commands change a volume. */
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { Promotion } from '../../../proto/gen/tallship/v1/Promotion.ts';
import type { ReplicaCleanup } from '../../../proto/gen/tallship/v1/ReplicaCleanup.ts';
import type { Standby } from '../../../proto/gen/tallship/v1/Standby.ts';
import type { ReplicaState } from '../../../proto/model/data/replication-steps.ts';
import { hasBadDisk, hasBadPool, isBarred } from '../../../proto/model/health/conditions.ts';
import { isEqual, type Node, type Replication } from '../../../proto/model/index.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { isMissing, isRolledBack } from '../inventory/node-inventory.ts';
import { mountsOfTask } from '../inventory/users.ts';
import { unfinishedTasks } from '../tasks.ts';

export type OwnerProblem = 'down' | 'removed' | 'sick' | 'missing' | 'behind';

const keptMax = 10;
/**
 * An owner's data counts as lost only after it has been missing for this long, because a volume that a user removes also appears lost until
 * the next scheduling pass.
 */
const removalMsMax = 10_000;

export function hostnameOf(view: View, nodeId: string): string {
  return view.get('NODE', nodeId)?.description.hostname ?? nodeId;
}

/** What is wrong with a volume's owner. Undefined while the owner is up and, as far as is known, has the newest data. */
export function ownerProblemOf(source: string, view: View): OwnerProblem | undefined {
  const volume = view.get('VOLUME', source);
  if (volume === undefined || volume.ownerNodeId === '') return undefined;
  const node = view.get('NODE', volume.ownerNodeId);
  if (node === undefined) return 'removed';
  if (node.status.state !== 'READY') return 'down';
  const lacksData = reportsNoData(source, node, view);
  // A node with a bad disk may report that it has no data where it only cannot read it.
  if (isTooSickFor(source, node, view) && (!lacksData || hasBadDisk(node))) return 'sick';
  if (lacksData) return 'missing';
  return view.get('REPLICATION', source)?.isOwnerBehind === true ? 'behind' : undefined;
}

/** Whether a node reports that its copy of a volume is gone, or has gone back in time. */
export function reportsNoData(source: string, node: Node, view: View): boolean {
  const copy = view.get('VOLUME', source)?.copies.find(({ nodeId }) => nodeId === node.id);
  return isMissing(view, node, source, copy) || isRolledBack(copy);
}

/** Whether a sick node cannot write to a volume, or runs no task that uses the volume and cannot start one. */
function isTooSickFor(source: string, node: Node, view: View): boolean {
  if (hasBadPool(node)) return true;
  if (!isBarred(node)) return false;
  const running = unfinishedTasks(node.id, view).filter(({ status }) => status.state === 'RUNNING');
  return !running.some((task) => mountsOfTask(task, view).some((one) => one.source === source));
}

export function activePromotion(record: Replication | undefined): Promotion | undefined {
  return record?.promotion?.error === '' ? record.promotion : undefined;
}

/** Everything that keeps a volume from having the protection that its labels ask for. */
export function problemsOf({ error, shortage, failoverError, cleanups }: Replication): string[] {
  return [error, shortage, failoverError, ...cleanups.map((cleanup) => cleanup.error)].filter(Boolean);
}

export function standbyOn(record: Replication | undefined, nodeId: string): Standby | undefined {
  return record?.standbys.find((standby) => standby.nodeId === nodeId);
}

/** The generation of a snapshot that is not known to come from the owner's history. */
export const divergedGeneration = 0;

/** Whether it is unknown which of the owner's writes a standby has, however new its snapshot is. */
export function hasDiverged(source: string, standby: Standby | undefined, view: View): boolean {
  const { generation = 0 } = { ...view.get('VOLUME', source) };
  // A leader before format version 3 may have left the volume itself without a generation.
  return standby?.snapshot?.generation === divergedGeneration && generation > 0;
}

/** A node's newest snapshot of a volume. An earlier one than the volume itself belongs to a removed volume of the same name. */
export function newestSnapshotOf(source: string, replica: ReplicaState, view: View): string | undefined {
  const volume = view.get('VOLUME', source);
  const newest = replica.snapshots.at(-1);
  if (volume === undefined || volume.ownerNodeId === '') return undefined;
  return createdAtMsOf(newest) >= volume.createdAtMs ? newest : undefined;
}

/**
 * Whether a node has snapshots from a state that the managers have given up, because it has seen a generation that they have not sent it.
 * Without `sentGeneration`, which an upgrade on trial does not store, they may have sent any up to the volume's own.
 */
export function hasLostHistory(source: string, replica: ReplicaState, view: View, sentGeneration?: number): boolean {
  if (newestSnapshotOf(source, replica, view) === undefined) return false;
  return replica.generation > (sentGeneration ?? view.get('VOLUME', source)?.generation ?? 0);
}

export function hasCleanupOn(record: Replication | undefined, nodeId: string): boolean {
  return record?.cleanups.some((cleanup) => cleanup.nodeId === nodeId) === true;
}

/** The creation time that a snapshot ID starts with, or 0. The IDs of a volume's snapshots always increase by this value. */
export function createdAtMsOf(snapshotId: string | undefined): number {
  return Number.parseInt(snapshotId ?? '', 10) || 0;
}

/** The name under which a node keeps diverged data, such as `data-diverged-node1-20260102-030405`. */
export function keptName(source: string, hostname: string, atMs: number): string {
  const time = new Date(atMs).toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-');
  return `${source.slice(0, 150)}-diverged-${hostname.replaceAll(/[^\w.-]/g, '_').slice(0, 63)}-${time}`;
}

/** Applies `change` to a volume's replication record, if it has one. Nothing is written if the record stays the same. */
export function edit(tx: Transaction, source: string, change: (record: Replication) => Replication): void {
  const record = tx.get('REPLICATION', source);
  const changed = record && change(record);
  if (changed !== undefined && !isEqual(changed, record)) tx.update('REPLICATION', changed);
}

export function newStandby({ nodeId, hostname }: Pick<Standby, 'nodeId' | 'hostname'>): Standby {
  return { nodeId, hostname, error: '', imageError: '', obstacle: '' };
}

function sentGenerationOf({ sentGeneration }: Standby): Pick<Standby, 'sentGeneration'> {
  return sentGeneration === undefined ? {} : { sentGeneration };
}

/** Records that the standbys and pending deletions which `isMeant` selects may have been sent the volume's present generation. */
export function withSentGeneration(
  tx: Transaction,
  record: Replication,
  isMeant: (entry: Standby | ReplicaCleanup) => boolean,
): Replication {
  // A trial would not store the field, so each call would count as a change.
  if (clusterVersion(tx.view) < 7) return record;
  const sentGeneration = tx.get('VOLUME', record.id)?.generation ?? 0;
  return {
    ...record,
    standbys: record.standbys.map((one) => (isMeant(one) ? { ...one, sentGeneration } : one)),
    cleanups: record.cleanups.map((one) =>
      one.action === 'CLEANUP_DELETE_SNAPSHOTS' && isMeant(one) ? { ...one, sentGeneration } : one,
    ),
  };
}

/** Lists a node as a standby that may be sent the volume's present generation. */
export function withReceiver(tx: Transaction, record: Replication, nodeId: string): Replication {
  const standby = standbyOn(record, nodeId) ?? newStandby({ nodeId, hostname: hostnameOf(tx.view, nodeId) });
  return withSentGeneration(tx, withStandby(record, standby), (one) => one.nodeId === nodeId);
}

export function withStandby(record: Replication, standby: Standby): Replication {
  const at = record.standbys.findIndex(({ nodeId }) => nodeId === standby.nodeId);
  return { ...record, standbys: at === -1 ? [...record.standbys, standby] : record.standbys.with(at, standby) };
}

export function withoutStandby(record: Replication, nodeId: string): Replication {
  return { ...record, standbys: record.standbys.filter((standby) => standby.nodeId !== nodeId) };
}

export function withCleanup(
  record: Replication,
  { nodeId, hostname }: Pick<Standby, 'nodeId' | 'hostname'>,
  what: Pick<ReplicaCleanup, 'action'> & Partial<ReplicaCleanup>,
): Replication {
  const cleanup = { nodeId, hostname, keepAs: '', snapshotId: '', error: '', ...what };
  return { ...record, cleanups: [...record.cleanups, cleanup] };
}

/** Notes the volume in which a node has kept diverged data, if it had any. */
export function withKept(
  record: Replication,
  name: string | undefined,
  { hostname, snapshotAtMs }: Pick<ReplicaCleanup, 'hostname' | 'snapshotAtMs'>,
  atMs: number,
): Replication {
  if (name === undefined || record.kept.some((kept) => kept.name === name)) return record;
  return {
    ...record,
    kept: [...record.kept, { name, hostname, atMs, ...(snapshotAtMs !== undefined && { snapshotAtMs }) }].slice(
      -keptMax,
    ),
  };
}

/** The names of the volumes in which a node has set aside its own data for these sources since `sinceMs`. */
export function keptSince(sources: readonly string[], hostname: string, sinceMs: number, view: View): string[] {
  const kept = sources.flatMap((source) => view.get('REPLICATION', source)?.kept ?? []);
  return kept.filter((one) => one.hostname === hostname && one.atMs >= sinceMs).map(({ name }) => name);
}

/** Removes a standby from the record, so that it cannot be promoted, and schedules the deletion of its snapshots. */
export function withDeletedStandby(record: Replication, standby: Standby): Replication {
  const deletion = { action: 'CLEANUP_DELETE_SNAPSHOTS', ...sentGenerationOf(standby) } as const;
  return withCleanup(withoutStandby(record, standby.nodeId), standby, deletion);
}

/**
 * Removes a standby that has data which the owner lacks, and schedules keeping its snapshot as a separate volume before anything overwrites
 * it.
 */
export function withDivergedStandby(record: Replication, standby: Standby, operation?: KeptOperation): Replication {
  const { snapshot, hostname, nodeId } = standby;
  if (snapshot === undefined) return record;
  const keepAs = keptName(record.id, hostname, snapshot.takenAtMs);
  const keep = { action: 'CLEANUP_KEEP_SNAPSHOT', keepAs, snapshotId: snapshot.id } as const;
  return withCleanup(withoutStandby(record, nodeId), standby, { ...keep, ...(operation && { operation }) });
}

/** Clears everything that the record says about the state of the owner. */
export function withFreshOwner(record: Replication): Replication {
  const { ownerLostAtMs: _lost, conversionFailedAtMs: _failed, promoteError: _promote, ...rest } = record;
  return { ...rest, isOwnerBehind: false, error: '', failoverError: '', pooledNodeId: '' };
}

/**
 * Clears a failed conversion of the volume into the btrfs pool, so that it is retried. A command that will wait for the conversion calls
 * this, so that it is not told of the earlier failure.
 */
export function retryConversion(tx: Transaction, source: string): void {
  edit(tx, source, ({ conversionFailedAtMs, ...record }) =>
    conversionFailedAtMs === undefined ? record : { ...record, error: '' },
  );
}

/** The standbys that may have data which the owner lacks, and that therefore keep it if a user replaces the volume's data. */
export function standbysToKeep(record: Replication, view: View): Standby[] {
  const isLost = (ownerProblemOf(record.id, view) ?? record.ownerLostAtMs) !== undefined;
  return record.standbys.filter((standby) => isLost || hasDiverged(record.id, standby, view));
}

/**
 * Resets the standbys when a user replaces a volume's data by `adopt`, `forget` or a restore, because they are copies of the previous data.
 * A standby that has data which the previous owner lacks keeps it as a separate volume.
 */
export function noteReplaced(tx: Transaction, source: string, operation?: KeptOperation): void {
  edit(tx, source, (stored) => {
    const kept = standbysToKeep(stored, tx.view);
    const record = kept.reduce((all, one) => withDivergedStandby(all, one, operation), stored);
    const standbys = record.standbys.map((standby) => ({ ...newStandby(standby), ...sentGenerationOf(standby) }));
    return { ...withFreshOwner(record), standbys, lineage: record.lineage + 1, isFenced: false };
  });
}

/** Whether the owner had lost the data before the volume's removal at `nowMs`, so that the standby copies are all that is left. */
export function standbysOutliveRemoval(
  { isOwnerBehind, ownerLostAtMs = Infinity }: Replication,
  nowMs: number,
): boolean {
  return isOwnerBehind || nowMs - ownerLostAtMs > removalMsMax;
}

/**
 * Deletes the standbys when a volume loses its owner, so that a new volume of the same name inherits nothing. If the owner had lost the
 * data earlier, the standby copies are all that is left, and are kept as separate volumes.
 */
export function noteRemoved(tx: Transaction, source: string): void {
  edit(tx, source, (stored) => {
    const wasLost = standbysOutliveRemoval(stored, tx.nowMs);
    const kept = wasLost ? stored.standbys.reduce((all, one) => withDivergedStandby(all, one), stored) : stored;
    const { lastFailover: _last, promotion: _promotion, ...record } = kept.standbys.reduce(withDeletedStandby, kept);
    return { ...withFreshOwner(record), lineage: record.lineage + 1, isFenced: false, convertingNodeId: '' };
  });
}

/** Updates the record when a move by snapshots completes: the target becomes the owner, and the source becomes a standby. */
export function noteMoved(
  tx: Transaction,
  source: string,
  { id, fromId, toId }: Record<'id' | 'fromId' | 'toId', string>,
): void {
  edit(tx, source, (record) => {
    const snapshot = standbyOn(record, toId)?.snapshot;
    const from = { nodeId: fromId, hostname: hostnameOf(tx.view, fromId) };
    // List the former owner first, because surplus standbys are removed from the end, and it may be the only standby that shares a snapshot
    // with the new owner.
    const standbys = [{ ...newStandby(from), ...(snapshot && { snapshot }) }, ...withoutStandby(record, toId).standbys];
    const moved = { ...record, standbys };
    const keepAs = keptName(source, from.hostname, tx.nowMs);
    const operation = { id, cause: 'CAUSE_MOVE' } as const;
    const demote = { action: 'CLEANUP_KEEP_VOLUME', keepAs, snapshotId: snapshot?.id ?? '', operation } as const;
    return { ...withCleanup(withFreshOwner(moved), from, demote), sourceNodeId: toId, isFenced: false };
  });
}

/**
 * Drops all promotions, conversions into the btrfs pool and cleanups after a restore of the cluster. They ended long ago, and a cleanup
 * could hit data that has been in use since.
 */
export function noteClusterRestored(tx: Transaction): void {
  for (const { promotion: _, ...record } of tx.view.list('REPLICATION'))
    tx.update('REPLICATION', { ...withFreshOwner(record), cleanups: [], convertingNodeId: '', isFenced: false });
}

/**
 * Raises a volume's generation, the counter of its ownership changes, to at least this value, because a node refuses steps below the
 * highest generation that it has seen.
 */
export function raiseGeneration(tx: Transaction, source: string, generation: number): void {
  if ((tx.get('VOLUME', source)?.generation ?? generation) < generation) tx.patch('VOLUME', source, { generation });
}
