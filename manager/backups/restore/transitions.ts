/** The phase transitions of a restore. Each transition is one transaction. */
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { ancestorsOf, type Copy, type Node, type Volume } from '../../../proto/model/index.ts';
import { cancelledError } from '../../../proto/model/data/operations.ts';
import { isFromRepository, isUnderway } from '../../../proto/model/backups/restore.ts';
import type { Restore, RestoreItem, RestoreStatus } from '../../../proto/model/backups/restore.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { beginRecovery } from '../../orchestrator/index.ts';
import { sinceVersion5, type Transaction, type View } from '../../store/index.ts';
import { recordOf } from '../../volumes/inventory/discovery.ts';
import { requireNoHold, stopUsers } from '../../volumes/hold.ts';
import { forget, keep } from '../../volumes/kept/index.ts';
import { noteReplaced } from '../../volumes/replication/state.ts';
import {
  copyOn,
  isStaleOn,
  newCopy,
  Volumes,
  withCopy,
  withNoneSuperseded,
  withReplacedCopy,
} from '../../volumes/volumes.ts';
import { currentHolder } from './hosts.ts';
import { retriedBy } from './retry.ts';
import { isUp, jobBlockingSwap, usersOf } from './state.ts';

export function underway(source: Pick<View, 'get'>, id: string): Restore {
  const restore = source.get('RESTORE', id);
  if (restore === undefined || !isUnderway(restore)) throw new AppError('failedPrecondition', 'the restore has ended');
  return restore;
}

export function setStatus(tx: Transaction, id: string, fields: Partial<RestoreStatus>): void {
  tx.patch('RESTORE', id, { status: { ...underway(tx, id).status, ...fields } });
}

/** The volumes and directories that the restore replaces, plus the directories above and below them that have a volume record. */
export function sourcesAround(restore: Pick<Restore, 'status'>, view: View): string[] {
  const sources = restore.status.items.map(({ data }) => data.source);
  const recorded = sources.flatMap((source) => [
    ...ancestorsOf(source).flatMap((path) => view.get('VOLUME', path) ?? []),
    ...view.withIdPrefix('VOLUME', `${source}/`),
  ]);
  return [...new Set([...sources, ...recorded.map(({ id }) => id)])];
}

/**
 * Creates a volume record with an owner node for each anonymous volume that the restore replaces. The scheduler can keep tasks off an
 * anonymous volume only while its record has an owner.
 */
export function recordAnonymous(tx: Transaction, { status }: Restore): void {
  const volumes = new Volumes(tx.view);
  for (const { data, anonymous, previousNodeId } of status.items) {
    const node = tx.view.get('NODE', previousNodeId);
    if (anonymous !== undefined && node !== undefined && !tx.get('VOLUME', data.source)?.ownerNodeId)
      volumes.write(tx, recordOf(data.source, anonymous, node, volumes));
  }
}

/** Stops the users of the data, unless that would interrupt a job. */
export function beginSwap(tx: Transaction, id: string): void {
  const { view } = tx;
  const restore = underway(tx, id);
  if (jobBlockingSwap(restore, view) !== undefined) return;
  const sources = sourcesAround(restore, view);
  for (const source of sources) requireNoHold(source, view, id);
  const users = usersOf(restore, view);
  const stoppedServices = [...new Set(users.map(({ serviceName }) => serviceName))];
  const retriedServices = retriedBy(restore, view).map(({ spec }) => spec.name);
  setStatus(tx, id, { phase: 'RESTORE_STOPPED', stoppedServices, retriedServices });
  stopUsers(tx, sources, users);
}

/** Makes all restored copies current in one transaction, which lets the stopped tasks start again. */
export function switchCopies(tx: Transaction, id: string, items: readonly RestoreItem[]): void {
  const current = makeCurrent(tx, items, { id, cause: 'CAUSE_RESTORE' });
  setStatus(tx, id, { phase: 'RESTORE_CREATING', isSwitched: true, items: current });
  recordDisplaced(tx, underway(tx, id));
  for (const name of underway(tx, id).status.retriedServices) {
    const service = tx.view.byName('SERVICE', name);
    if (service !== undefined) beginRecovery(tx, service);
  }
}

/** Records what a restore has displaced. A deployment does that for its own restore, together with the revision. */
function recordDisplaced(tx: Transaction, { id, status, deploymentId }: Restore): void {
  const common = { operation: { id, cause: 'CAUSE_RESTORE' }, keptAtMs: tx.nowMs, writesPassedOn: false } as const;
  for (const { data: of, nodeId, hostname, origin, from, kept, previousNodeId, previousHostname } of status.items) {
    if (origin === 'ORIGIN_KEPT' && !parseEmptyKept(from)) forget(tx, nodeId, from);
    if (deploymentId !== undefined) continue;
    if (kept !== '' && !parseEmptyKept(kept))
      keep(tx, { ...common, of, nodeId, hostname, form: 'KEPT_SET_ASIDE', location: kept });
    // The previous copy may have been stale already, but it is now what an undo returns to.
    if (!isStaleOn(tx.get('VOLUME', of.source), previousNodeId)) continue;
    keep(tx, {
      ...common,
      of,
      nodeId: previousNodeId,
      hostname: previousHostname,
      form: 'KEPT_STALE',
      location: of.source,
    });
  }
}

/** Marks the restored copies as current in the volume records. Returns the items, updated with the copies that they actually replaced. */
export function makeCurrent(
  tx: Transaction,
  planned: readonly RestoreItem[],
  operation?: KeptOperation,
): RestoreItem[] {
  const { view } = tx;
  const volumes = new Volumes(view);
  const items = planned.map((item) => {
    const { source } = item.data;
    const node = view.get('NODE', item.nodeId);
    if (!isUp(node)) throw new AppError('failedPrecondition', `${item.hostname} went down`);
    // Look up the current holder again, because a failover or a new deploy may have changed it since the restore was planned.
    const holderId = currentHolder(volumes, item.data, item.previousNodeId);
    const previousNodeId = copyOn(volumes.get(source), holderId) === undefined ? item.previousNodeId : holderId;
    const previousHostname = previousNodeId && volumes.hostnameOf(previousNodeId, source);
    const previousSinceMs = copyOn(volumes.get(source), previousNodeId)?.sinceMs ?? Math.floor(tx.nowMs);
    // Leave an unused volume that only shares its name with a service's volume out of the record, so that it does not become a second
    // current copy.
    const isStray =
      item.data.slot === undefined &&
      copyOn(volumes.get(source), previousNodeId) === undefined &&
      planned.some(({ data }) => data.source === source && data.slot === 0);
    if (isStray) return item;
    const restored = (volume: Volume): Volume => withRestored(tx, volume, { ...item, previousNodeId }, node);
    for (const inner of volumes.startingWith(`${source}/`))
      if (copyOn(inner, previousNodeId) !== undefined) volumes.set(restored(inner));
    volumes.set(withRecord(restored(volumes.get(source)), item));
    return { ...item, previousNodeId, previousHostname, previousSinceMs };
  });
  for (const volume of volumes.changes()) {
    volumes.write(tx, volume, operation);
    if (!items.some(({ data }) => isWithin(volume.id, data.source))) continue;
    // Advance the volume's generation, which counts the changes of its owner, even if the owner stays the same, because the restored data
    // starts a new history.
    tx.patch('VOLUME', volume.id, { generation: (view.get('VOLUME', volume.id)?.generation ?? 0) + 1 });
    noteReplaced(tx, volume.id, operation);
  }
  return items;
}

/**
 * Returns the volume with the restored copy on `node`. The copy has no timestamp yet, so the next scheduling pass marks it as newer than
 * all others.
 */
function withRestored({ view, nowMs }: Transaction, before: Volume, item: RestoreItem, node: Node): Volume {
  const { isUnverified: _, ...stored } = before;
  let volume = withNoneSuperseded(stored);
  const previous = copyOn(volume, item.previousNodeId);
  if (previous !== undefined && previous.nodeId !== node.id) volume = withReplacedCopy(volume, previous, node.id);
  const isGlobal = previous?.isGlobal === true;
  const copy: Copy = { ...newCopy(view, node, volume.id), state: 'COPY_PRESENT', isAdopted: true, isGlobal };
  return withCopy(volume, isFromRepository(item) ? { ...copy, restoredAtMs: Math.floor(nowMs) } : copy);
}

function withRecord(volume: Volume, { data: { slot }, nodeId, claims, anonymous, projectKey }: RestoreItem): Volume {
  const isNamed = (claim: Volume['claims'][number]): boolean =>
    claims.some(({ service, slot: own }) => service === claim.service && own === claim.slot);
  const others = volume.claims
    .filter((claim) => !isNamed(claim))
    .map((claim) => (claim.nodeId === '' && (slot === 0 || slot === claim.slot) ? { ...claim, nodeId } : claim));
  return {
    ...volume,
    ...(anonymous && { anonymous }),
    copies: volume.copies.map((copy) =>
      copy.nodeId === nodeId && slot === undefined ? { ...copy, isGlobal: true } : copy,
    ),
    claims: [...others, ...claims.map((claim) => ({ ...claim, nodeId }))],
    ownerNodeId: slot === 0 ? nodeId : volume.ownerNodeId,
    projectKey: volume.projectKey || projectKey,
  };
}

export function cancelRestore(tx: Transaction, id: string): void {
  if (tx.get('RESTORE', id)?.status.isSwitched)
    throw new AppError('failedPrecondition', `restore ${id} has replaced the data already; use --undo ${id}`);
  endRestore(tx, id, cancelledError, { isCancelled: true });
}

/**
 * Marks a restore as done or failed, and drops the repository credentials and the specs from its record. Does nothing if the restore has
 * already ended.
 */
export function endRestore(tx: Transaction, id: string, error = '', { isCancelled = false } = {}): void {
  const stored = tx.get('RESTORE', id);
  if (stored === undefined || !isUnderway(stored)) return;
  const { repository: _repository, work: _work, ...restore } = stored;
  const phase = error === '' ? 'RESTORE_DONE' : 'RESTORE_FAILED';
  tx.update('RESTORE', {
    ...restore,
    status: { ...restore.status, phase, error, ...(isCancelled && sinceVersion5(tx.view, { isCancelled })) },
  });
}
