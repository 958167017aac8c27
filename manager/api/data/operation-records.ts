/** Presents the records of moves, restores, replication and backups as operations. */
import { wasCancelled } from '../../../proto/model/legacy/error-kinds.ts';
import { cancelledError, type Operation } from '../../../proto/model/data/operations.ts';
import { isFinished, isRestorable, problemOf, statusOf, type BackupRun } from '../../../proto/model/backups/backups.ts';
import type { Replication, VolumeMove } from '../../../proto/model/index.ts';
import { copiesLabel } from '../../../proto/model/data/replication-options.ts';
import { isUnderway, type Restore } from '../../../proto/model/backups/restore.ts';
import { statusOf as restoreStatusOf } from '../../backups/restore/state.ts';
import { cancelRestore } from '../../backups/restore/transitions.ts';
import { endRun } from '../../backups/run.ts';
import type { Transaction, View } from '../../store/index.ts';
import { conversionIdOf } from '../../volumes/hold.ts';
import { describeAll, describeData } from '../../volumes/inventory/node-inventory.ts';
import { moveStatusOf } from '../../volumes/move/request.ts';
import { isActive } from '../../volumes/move/state.ts';
import { cancelMove } from '../../volumes/move/transitions.ts';
import { failPromotion } from '../../volumes/replication/failover.ts';
import { groupOf, wantsCopies } from '../../volumes/replication/group.ts';
import { preparationOf } from '../../volumes/replication/preparation.ts';
import { hostnameOf } from '../../volumes/replication/state.ts';

export interface OperationRecord extends Omit<Operation, 'cancelObstacle' | 'services'> {
  /** A function that cancels the operation, or the reason why it cannot be cancelled in its current phase. */
  readonly cancel: ((tx: Transaction) => void) | string;
  readonly isCancelled?: boolean;
}

const ended = 'it has ended';

/** Lists all operations, including those that have ended but still have a record. */
export function operationRecords(view: View): OperationRecord[] {
  const all = [
    ...view.list('VOLUME_MOVE').map((move) => moveOf(move, view)),
    ...view.list('RESTORE').map((restore) => restoreOf(restore, view)),
    ...view.list('REPLICATION').flatMap((record) => [...promotionsOf(record, view), ...conversionsOf(record, view)]),
    ...view.list('BACKUP_RUN').map(backupOf),
  ];
  // Remove duplicates by ID, because each volume of a group stores a copy of the group's promotion.
  return [...new Map(all.map((one) => [one.id, one])).values()];
}

/** The names of the services that an operation affects. They are not part of the record, because they are costly to compute. */
export function servicesOf({ id, kind, sources: [source = ''] }: OperationRecord, view: View): string[] {
  const isReplication = kind === 'promotion' || kind === 'conversion';
  const { members = [] } = (isReplication ? groupOf(source, view) : view.get('VOLUME_MOVE', id)) ?? {};
  return [...new Set(members.map(({ serviceName }) => serviceName))];
}

function moveOf(move: VolumeMove, view: View): OperationRecord {
  const { id, sources, phase, error, to, settled } = moveStatusOf(move, view);
  return {
    id,
    kind: 'move',
    subject: `${describeAll(sources, view)} to ${to}`,
    sources,
    phase: isActive(move) || settled ? phase : 'cleaning',
    startedAtMs: move.createdAtMs,
    error,
    isCancelled: wasCancelled(move),
    cancel: isActive(move) ? (tx) => cancelMove(tx, id) : error ? ended : `the data is already on ${to}`,
  };
}

function restoreOf(restore: Restore, view: View): OperationRecord {
  const { id, startedAtMs } = restore;
  const { subject, items, phase, error, isSwitched, isSettled } = restoreStatusOf(restore, view);
  const cancel = isUnderway(restore) ? (tx: Transaction) => cancelRestore(tx, id) : ended;
  return {
    id,
    kind: 'restore',
    subject,
    sources: [...new Set(items.map(({ data }) => data.source))],
    phase: isUnderway(restore) || isSettled ? phase.slice('RESTORE_'.length).toLowerCase() : 'cleaning',
    startedAtMs,
    error,
    isCancelled: wasCancelled(restore.status),
    cancel: isSwitched ? 'it has replaced the data already' : cancel,
  };
}

function promotionsOf({ promotion, lastFailover }: Replication, view: View): OperationRecord[] {
  const records: OperationRecord[] = [];
  if (lastFailover !== undefined) {
    const { id, sources, to } = lastFailover;
    const subject = `${describeAll(sources, view)} to ${to}`;
    records.push({ id, kind: 'promotion', subject, sources, phase: 'done', error: '', cancel: ended });
  }
  if (promotion === undefined) return records;
  const { id, sources, startedAtMs, error, generation, isAutomatic } = promotion;
  const to = hostnameOf(view, promotion.toId);
  const base = {
    id,
    kind: 'promotion',
    subject: `${describeAll(sources, view)} to ${to}`,
    sources,
    startedAtMs,
    error,
  };
  if (error !== '')
    return [...records, { ...base, phase: 'failed', isCancelled: wasCancelled(promotion), cancel: ended }];
  if (generation > 0) return [...records, { ...base, phase: 'activating', cancel: `${to} is taking the data over` }];
  const cancel = isAutomatic
    ? 'an automatic failover would start again'
    : (tx: Transaction) => failPromotion(tx, promotion, cancelledError, { isCancelled: true });
  return [...records, { ...base, phase: 'fencing', cancel }];
}

function conversionsOf(record: Replication, view: View): OperationRecord[] {
  const { id: source, convertingNodeId, pooledNodeId } = record;
  const base = {
    id: conversionIdOf(source),
    kind: 'conversion',
    subject: describeData(source, view),
    sources: [source],
  };
  if (convertingNodeId !== '')
    return [{ ...base, phase: 'stopped', error: '', cancel: 'the node is exchanging the volume for its copy' }];
  if (!wantsCopies(source, view)) return [];
  if (pooledNodeId !== '' && pooledNodeId === view.get('VOLUME', source)?.ownerNodeId)
    return [{ ...base, phase: 'done', error: '', cancel: ended }];
  const preparation = preparationOf(source, view);
  if (preparation === undefined) return [];
  const { hasFailed, message } = preparation;
  const cancel = `it would start again for as long as the volume has the label ${copiesLabel}`;
  return [{ ...base, phase: hasFailed ? 'retrying' : 'copying', error: hasFailed ? message : '', cancel }];
}

function backupOf(run: BackupRun): OperationRecord {
  const { id, startedAtMs, createdAtMs } = run;
  const subject = run.stack === undefined ? 'the cluster' : `stack ${run.stack}`;
  const base = { id, kind: 'backup', subject, sources: [], startedAtMs: startedAtMs || createdAtMs };
  if (isFinished(run))
    return {
      ...base,
      phase: run.state === 'BACKUP_COMPLETE' ? 'done' : 'failed',
      error: problemOf(run),
      isCancelled: wasCancelled(run),
      cancel: ended,
    };
  if (isRestorable(run)) return { ...base, phase: 'pruning', error: '', cancel: 'the backup is saved already' };
  return {
    ...base,
    phase: statusOf(run),
    error: '',
    cancel: (tx) => endRun(tx, run, cancelledError, { isCancelled: true }),
  };
}
