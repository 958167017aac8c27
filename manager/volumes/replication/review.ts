/** Reconciles the replication records with the rest of the store. The review contacts no node, so one volume cannot delay another. */
import { isBeingRestored } from '../../../proto/model/backups/restore.ts';
import type { Replication } from '../../../proto/model/index.ts';
import { clusterVersion, type Transaction, type TryPlacement, type View } from '../../store/index.ts';
import { successorOf } from '../inventory/node-inventory.ts';
import { isObsolete } from './cleanup.ts';
import { endConversion } from './convert.ts';
import { beginPromotion, checkPromotion, decideFailover, explainNoPromotion, failPromotion } from './failover.ts';
import { releaseFence, reviewFence, wantsFailover } from './fence.ts';
import { explainBusy, groupOf, obstacleOn, runsWhileSick, wantsCopies, type Group } from './group.ts';
import { deleteStandbys, reviewObstacles, shortageOf, standbysOf, surplusOf } from './standbys.ts';
import {
  activePromotion,
  edit,
  hasCleanupOn,
  hostnameOf,
  keptName,
  ownerProblemOf,
  standbyOn,
  withCleanup,
  withFreshOwner,
  withoutStandby,
  withSentGeneration,
} from './state.ts';

/**
 * The first part of a review, for one volume: creates or removes its replication record, and ends a promotion, or a conversion into the
 * btrfs pool, that cannot continue.
 */
export function reviewVolume(tx: Transaction, source: string): void {
  const { view } = tx;
  const stored = view.get('REPLICATION', source);
  const ownerId = view.get('VOLUME', source)?.ownerNodeId ?? '';
  const isWanted = ownerId !== '' && wantsCopies(source, view);
  if (stored === undefined) {
    if (isWanted && clusterVersion(view) >= 3) tx.create('REPLICATION', { id: source });
    return;
  }
  const problem = ownerProblemOf(source, view);
  // Record `ownerLostAtMs` only while the volume is replicated. Otherwise `turnOff` would remove it again, and each review would trigger
  // the next.
  const isLost = problem !== undefined && (isWanted || groupOf(source, view) !== undefined);
  // A restore gives the owner a volume before it records that, and must then still know that the standbys had the only data.
  const staysLost = stored.ownerLostAtMs !== undefined && isBeingSwapped(source, view);
  edit(tx, source, (record) => followNodes(record, ownerId, tx));
  // New entries get their limit here, and so do those from before format version 7.
  edit(tx, source, (record) => withSentGeneration(tx, record, ({ sentGeneration }) => sentGeneration === undefined));
  edit(tx, source, ({ ownerLostAtMs = Math.floor(tx.nowMs), ...record }) =>
    isLost || staysLost ? { ...record, ownerLostAtMs } : record,
  );
  const promotion = activePromotion(stored);
  const group = promotion && checkPromotion(view, source);
  if (promotion !== undefined && typeof group === 'string') failPromotion(tx, promotion, group);
  const isOn = isWanted && problem === undefined && stored.convertingNodeId === ownerId;
  if (stored.convertingNodeId !== '' && !isOn) endConversion(tx, source);
  if (problem === undefined) releaseFence(tx, source);
  if (!isWanted && promotion === undefined) turnOff(tx, stored, groupOf(source, view));
}

function isBeingSwapped(source: string, view: View): boolean {
  return isBeingRestored(
    view.list('RESTORE').filter(({ mayHaveSwapped }) => mayHaveSwapped),
    source,
  );
}

/**
 * Updates a record after the owner changed or nodes rejoined. A host that leaves and joins again keeps its disk, so its new node ID takes
 * over its entries.
 */
function followNodes(stored: Replication, ownerId: string, { view, nowMs }: Transaction): Replication {
  const follow = <T extends { nodeId: string; hostname: string }>(entry: T): T => ({
    ...entry,
    nodeId: successorOf(view, entry.nodeId, entry.hostname)?.id ?? entry.nodeId,
  });
  const standbys = stored.standbys.map(follow);
  const record = {
    ...stored,
    standbys: standbys.filter(({ nodeId }, at) => standbys.findIndex((other) => other.nodeId === nodeId) === at),
    cleanups: stored.cleanups.map(follow).filter((cleanup) => !isObsolete(cleanup, stored.id, view)),
  };
  const { sourceNodeId } = record;
  if (view.get('VOLUME', record.id)?.isUnverified) return record;
  // Remember that a standby, or a node whose cleanup is dropped, still has its snapshots when it becomes the owner, so that they are deleted
  // if the owner changes again before the next round.
  const isCleanupDropped = hasCleanupOn(stored, ownerId) && !hasCleanupOn(record, ownerId);
  const hasSnapshots = sourceNodeId === ownerId || standbyOn(record, ownerId) !== undefined || isCleanupDropped;
  const current = { ...withoutStandby(record, ownerId), sourceNodeId: hasSnapshots ? ownerId : '' };
  if (sourceNodeId === ownerId || sourceNodeId === '') return current;
  // Clear `isFenced` after a change of owner, because only a report from the new owner can show that its tasks are fenced.
  const moved = { ...current, isFenced: false };
  const isSame = successorOf(view, sourceNodeId, hostnameOf(view, sourceNodeId)) !== undefined;
  return isSame || standbyOn(moved, sourceNodeId) !== undefined || hasCleanupOn(moved, sourceNodeId)
    ? moved
    : withoutSnapshotsOn(moved, sourceNodeId, view, keptName(record.id, hostnameOf(view, sourceNodeId), nowMs));
}

function withoutSnapshotsOn(record: Replication, nodeId: string, view: View, keepAs = ''): Replication {
  if (view.get('NODE', nodeId) === undefined) return record;
  return withCleanup(
    record,
    { nodeId, hostname: hostnameOf(view, nodeId) },
    { action: 'CLEANUP_DELETE_SNAPSHOTS', keepAs },
  );
}

/**
 * Deletes the standby copies and then the record of a volume whose replication was turned off. While the owner node is down or lacks the
 * newest data, the standbys stay, because they may be the only copies left.
 */
function turnOff(tx: Transaction, stored: Replication, group: Group | undefined): void {
  const { view } = tx;
  if (group !== undefined && (group.problem !== undefined || explainBusy(group) !== undefined)) return;
  deleteStandbys(
    tx,
    stored.id,
    stored.standbys.map(({ nodeId }) => nodeId),
  );
  edit(tx, stored.id, (record) => ({
    ...withFreshOwner(withoutSnapshotsOn(record, record.sourceNodeId, view)),
    sourceNodeId: '',
    shortage: '',
    isFenced: false,
  }));
  const isDone =
    tx.get('REPLICATION', stored.id) === stored && stored.cleanups.every(({ nodeId }) => !view.get('NODE', nodeId));
  if (isDone) tx.remove('REPLICATION', stored.id);
}

function hasRegainedStandby(group: Group, nowMs: number, tryPlacement: TryPlacement): boolean {
  return standbysOf(group, nowMs).some(({ nodeId, obstacle }) => {
    const node = group.view.get('NODE', nodeId);
    return obstacle !== '' && node !== undefined && obstacleOn(group, node, tryPlacement) === undefined;
  });
}

/**
 * The second part of a review, for a whole group: decides on failover, fencing and surplus standbys. Returns the time at which the review
 * must be repeated even if nothing changes.
 */
export function reviewGroup(tx: Transaction, group: Group, tryPlacement: TryPlacement): number {
  const { nowMs, view } = tx;
  if (group.records.some(activePromotion)) return Infinity;
  const isKept = group.sources.every((source) => wantsCopies(source, view));
  if (isKept && runsWhileSick(group) && hasRegainedStandby(group, nowMs, tryPlacement)) {
    // Begin the grace period again. Without a standby, as when all hosts were slow, the owner could not show that its pool works.
    for (const source of group.sources) edit(tx, source, (record) => ({ ...record, ownerLostAtMs: Math.floor(nowMs) }));
    reviewObstacles(tx, group, tryPlacement);
    return nowMs;
  }
  const decision = decideFailover(group, nowMs, tryPlacement);
  if (decision.type === 'promote') {
    beginPromotion(tx, group, decision.target, { id: `auto${view.version}`, isAutomatic: true, isConfirmed: false });
    return Infinity;
  }
  const obstacle = group.problem !== undefined && clusterVersion(view) >= 4 ? explainNoPromotion(group) : undefined;
  for (const source of group.sources) {
    const isRefused = decision.type === 'refuse' && wantsFailover(source, view);
    const failoverError = isRefused ? `no automatic failover: ${decision.reason}` : '';
    edit(tx, source, ({ promoteError: _previous, ...record }) => ({
      ...record,
      ...(obstacle !== undefined && { promoteError: `no promotion: ${obstacle}` }),
      failoverError,
      shortage: shortageOf(group, nowMs) > 0 ? record.shortage : '',
    }));
  }
  reviewFence(tx, group);
  reviewObstacles(tx, group, tryPlacement);
  // Delete surplus standbys only if this transaction has changed nothing so far, because the choice depends on the stored reasons why
  // a standby's node cannot run the services, and an earlier step of this review may have changed those reasons.
  if (tx.size === 0 && group.problem === undefined && explainBusy(group) === undefined)
    for (const source of group.sources) deleteStandbys(tx, source, surplusOf(group, nowMs));
  const times = [
    ...standbysOf(group, nowMs).map(({ unfitAtMs }) => unfitAtMs),
    decision.type === 'wait' ? (decision.untilMs ?? 0) : 0,
  ];
  return Math.min(...times.filter((atMs) => atMs > nowMs));
}
