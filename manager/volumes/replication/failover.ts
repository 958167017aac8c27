/** The rules and transactions for promoting a standby copy, whether a user asked for it or the cluster fails over automatically. */
import { pastTime } from '../../../proto/base/index.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import type { Failover } from '../../../proto/gen/tallship/v1/Failover.ts';
import type { Promotion } from '../../../proto/gen/tallship/v1/Promotion.ts';
import type { Standby } from '../../../proto/gen/tallship/v1/Standby.ts';
import { hasBadDisk, isBarred, poolRefusesWrites } from '../../../proto/model/health/conditions.ts';
import { isFinal, type Replication } from '../../../proto/model/index.ts';
import { failoverLeaseMsOf } from '../../../proto/model/cluster/outage.ts';
import { failoverLabel, maxAgeLabel } from '../../../proto/model/data/replication-options.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { isAgentStopped, isExpectedBack } from '../../../proto/model/cluster/shutdown.ts';
import { sinceVersion5, type Transaction, type TryPlacement, type View } from '../../store/index.ts';
import { describeAll, describeData, reportsGone } from '../inventory/node-inventory.ts';
import { recordStale } from '../kept/stale.ts';
import { isReady } from '../move/state.ts';
import { copyOn, newCopy, Volumes, withCopy, withNoneSuperseded, withReplacedCopy } from '../volumes.ts';
import {
  denyLeases,
  fastLeaseMs,
  hasEnoughManagers,
  hasNoWriter,
  isBehindFence,
  lastLeaseMs,
  lastStandbyRenewalMs,
  managersMin,
  wantsFailover,
} from './fence.ts';
import {
  canHandOver,
  canSend,
  explainBusy,
  groupOf,
  isMeantToRun,
  obstacleOn,
  ownerHangs,
  runsWhileSick,
  startedTasksOf,
  stopTasks,
  type Group,
} from './group.ts';
import { unansweredSinceMs } from './open-requests.ts';
import { handOverRefillable } from './refill.ts';
import { standbysOf } from './standbys.ts';
import {
  activePromotion,
  createdAtMsOf,
  edit,
  hasCleanupOn,
  hasDiverged,
  hostnameOf,
  keptName,
  raiseGeneration,
  standbyOn,
  withCleanup,
  withDivergedStandby,
  withFreshOwner,
  withoutStandby,
} from './state.ts';

const retryMs = 10_000;
/** How long a disk that works may stall. */
const stallMsMax = 20_000;

export interface Target {
  readonly nodeId: string;
  /** The time up to which the node's copies are known to have the owner's writes. */
  readonly takenAtMs: number;
}

/** The time of a node's copies, if one of them has diverged from the owner's. */
function divergedCopyAtMsOf({ records, view }: Group, nodeId: string): number | undefined {
  const record = records.find((one) => hasDiverged(one.id, standbyOn(one, nodeId), view));
  return standbyOn(record, nodeId)?.snapshot?.takenAtMs;
}

function targetOn(group: Group, nodeId: string, currentAtMs: number): Target {
  if (divergedCopyAtMsOf(group, nodeId) === undefined) return { nodeId, takenAtMs: currentAtMs };
  // Even the last recorded snapshot is no limit, because the other history may have begun with an older copy or a backup.
  const createdAtMs = group.sources.map((source) => group.view.get('VOLUME', source)?.createdAtMs ?? 0);
  return { nodeId, takenAtMs: Math.min(currentAtMs, ...createdAtMs) };
}

/** Chooses the standby node to promote. If none is suitable, returns the reason as a string. */
export function chooseTarget(
  group: Group,
  nowMs: number,
  tryPlacement: TryPlacement,
  {
    onlyId,
    needsImages = false,
    isMove = false,
  }: { readonly onlyId?: string | undefined; readonly needsImages?: boolean; readonly isMove?: boolean },
): Target | string {
  const { view, records } = group;
  // Rank a standby node last if a promotion has already failed on it during this outage.
  const { promotion, ownerLostAtMs = Infinity } = records[0] ?? {};
  const failedId = promotion !== undefined && promotion.startedAtMs >= ownerLostAtMs ? promotion.toId : undefined;
  // An owner that is behind is replaced for the writes that it lacks, and a standby that it has sent to lacks them too.
  const rankOf = (nodeId: string): number =>
    nodeId === failedId ? 2 : Number(group.problem === 'behind' && divergedCopyAtMsOf(group, nodeId) === undefined);
  const standbys = standbysOf(group, nowMs)
    .filter(({ nodeId, isEmpty }) => !isEmpty && nodeId === (onlyId ?? nodeId))
    .toSorted((a, b) => rankOf(a.nodeId) - rankOf(b.nodeId) || b.currentAtMs - a.currentAtMs);
  const reasons: string[] = [];
  for (const { nodeId, takenAtMs, currentAtMs, obstacle, imageError } of standbys) {
    const node = view.get('NODE', nodeId);
    const hostname = hostnameOf(view, nodeId);
    const reason =
      node === undefined
        ? obstacle || `${nodeId} was removed`
        : obstacleOn(group, node, tryPlacement, canHandOver(group));
    if (reason !== undefined) reasons.push(reason);
    else if (isMove && isAgentStopped(node)) reasons.push(`the agent on ${hostname} is stopping`);
    else if (needsImages && imageError !== '') reasons.push(imageError);
    else if (takenAtMs === undefined)
      reasons.push(`${hostname} has no copies of ${describeAll(group.sources, view)} from the same instant`);
    else if (records.some((record) => hasCleanupOn(record, nodeId))) reasons.push(`${hostname} is still cleaning up`);
    else return targetOn(group, nodeId, currentAtMs);
  }
  return (
    reasons.join('; ') ||
    `${onlyId === undefined ? 'no node has a' : `${hostnameOf(view, onlyId)} has no`} complete standby copy`
  );
}

/** Why the services would start on only a part of their data; undefined if they would not. */
export function explainPartial({ unreplicated, members, view }: Group): string | undefined {
  const global = members.find(({ slot }) => slot === 0);
  if (global !== undefined) return `global service ${global.serviceName} uses it`;
  if (unreplicated.length === 0) return undefined;
  return `it is used together with ${describeAll(unreplicated, view)}, which no other node has`;
}

/**
 * Why a user cannot promote a standby of these volumes after their owner node was lost, with the commands that would allow it. Undefined if
 * the promotion depends only on the standby nodes.
 */
export function explainNoPromotion(group: Group): string | undefined {
  const { view, ownerId, unreplicated, members } = group;
  const partial = explainPartial(group);
  if (partial === undefined || members.some(({ slot }) => slot === 0)) return partial;
  const forget = unreplicated.map((other) =>
    command('volume', 'forget', other, new Volumes(view).hostnameOf(ownerId, other)),
  );
  return `${partial}; to start without that data, first run ${forget.join(' and ')}`;
}

/** When the owner was found to be lost. If it is up with outdated data, the failure lasts, because its tasks keep running. */
function foundLostAtMs({ records }: Group, nowMs: number): number {
  return Math.max(
    ...records.map(({ ownerLostAtMs = nowMs, isOwnerBehind }) => (isOwnerBehind ? nowMs : ownerLostAtMs)),
  );
}

/**
 * When the owner failed. `max-age` limits the age of the copy at that time. The lease that the cluster then waits does not count, or a short
 * `max-age` would forbid every failover. Any further time for which its tasks may run on counts, because the owner is only sick, or because
 * standby nodes renew their leases. A pool that does not refuse writes may only be slow, and has not failed for as long as its tasks run.
 */
function failedAtMs(group: Group, nowMs: number): number {
  const waitMs = refusesWrites(group) ? failoverLeaseMsOf(group.view.cluster()?.spec) : 0;
  return Math.max(foundLostAtMs(group, nowMs), lastWriteMs(group, nowMs) - waitMs, lastStandbyRenewalMs(group, nowMs));
}

/** Whether the owner's pool has answered its test with an error, and has then not disproved that with a snapshot. */
function refusesWrites({ view, ownerId, records }: Group): boolean {
  const owner = view.get('NODE', ownerId);
  return owner !== undefined && poolRefusesWrites(owner) && records.some(({ error }) => error !== '');
}

type Loss = Pick<Failover, 'lostMs' | 'isOwnerConnected' | 'isOwnerFenced' | 'divergedCopyAtMs'>;

export function lossOf(group: Group, { nodeId, takenAtMs }: Target, nowMs: number): Loss {
  const divergedCopyAtMs = divergedCopyAtMsOf(group, nodeId);
  return { ...lossAfter(group, takenAtMs, nowMs), ...(divergedCopyAtMs !== undefined && { divergedCopyAtMs }) };
}

/** The span of writes that a promotion of a snapshot loses. It is an upper limit if the owner still reports, or its fence has stopped it. */
function lossAfter(group: Group, takenAtMs: number, nowMs: number): Loss {
  // Even a pool that refuses writes does not end the loss, because the tasks write through other mounts and to other blocks than its test.
  const ageMs = Math.max(0, Math.max(foundLostAtMs(group, nowMs), lastWriteMs(group, nowMs)) - takenAtMs);
  if (group.view.get('NODE', group.ownerId)?.status.state === 'READY') return { lostMs: ageMs, isOwnerConnected: true };
  if (!isBehindFence(group)) return { lostMs: ageMs };
  const lostMs = Math.max(ageMs, lastLeaseMs(group, nowMs) - takenAtMs);
  return { lostMs, ...(hasNoWriter(group, false) && { isOwnerFenced: true }) };
}

/**
 * Until when the tasks of an owner that answers, or that was sick before it went down, may have written. They keep their leases, and a disk
 * that fails its test may still accept their writes. It is 0 for an owner that only fell silent.
 */
function lastWriteMs(group: Group, nowMs: number): number {
  const owner = group.view.get('NODE', group.ownerId);
  if (owner === undefined || (owner.status.state !== 'READY' && !isBarred(owner, ['pool']))) return 0;
  const ends = startedTasksOf(group).map(({ status }) => (isFinal(status.state) ? status.atMs : nowMs));
  const downAtMs = owner.status.state === 'DOWN' ? owner.updatedAtMs : Infinity;
  // Ended tasks may have been removed from the history, and then nothing says when they ended.
  return Math.min(downAtMs, ends.length === 0 ? nowMs : Math.max(...ends));
}

/** Until when a lost owner may recover without a failover. */
function graceEndMs(group: Group, { takenAtMs }: Target, nowMs: number): number {
  const { view, ownerId, records, intervalMs, isFast } = group;
  const leaseMs = failoverLeaseMsOf(view.cluster()?.spec);
  const lostAtMs = Math.max(...records.map(({ ownerLostAtMs = nowMs }) => pastTime(ownerLostAtMs, nowMs)));
  // Tasks that run on an owner whose new snapshots keep arriving have a pool that works, whatever its test says.
  if (runsWhileSick(group) && takenAtMs >= lostAtMs) return pastTime(takenAtMs, nowMs) + intervalMs + leaseMs;
  // The test's deadline passes later than a stall may last. A step that has been unanswered as well shows that the pool was not just slow.
  const stalledAtMs = ownerHangs(group) ? unansweredSinceMs(view, group.sources) + stallMsMax : Infinity;
  const sinceMs = Math.min(lostAtMs, stalledAtMs);
  // Give the owner the duration of a lease to come back, even if it stopped its tasks without telling the leader and holds no lease.
  if (!isFast) return sinceMs + leaseMs;
  // A fast failover's lease ends sooner than a host can reboot, so it waits only for an owner that may still send its last writes.
  if (!canSend(group)) return lostAtMs;
  return sinceMs + (hasBadDisk(view.get('NODE', ownerId)) ? fastLeaseMs : leaseMs);
}

export type FailoverDecision =
  | { readonly type: 'refuse'; readonly reason: string }
  | { readonly type: 'wait'; readonly untilMs?: number }
  | { readonly type: 'promote'; readonly target: Target };

/** Why the group of volumes can never fail over automatically, regardless of the state of its owner node. Undefined if it can. */
function explainUnprotected(group: Group): string | undefined {
  const { view, sources } = group;
  if (!hasEnoughManagers(view)) return `it needs ${managersMin} managers`;
  const manual = sources.find((source) => !wantsFailover(source, view));
  if (manual !== undefined)
    return `it is used together with ${describeData(manual, view)}, which lacks ${failoverLabel}=auto`;
  return explainPartial(group);
}

export function decideFailover(group: Group, nowMs: number, tryPlacement: TryPlacement): FailoverDecision {
  const { view, sources, records, problem, maxAgeMs } = group;
  if (!sources.some((source) => wantsFailover(source, view))) return { type: 'wait' };
  const refuse = (reason: string): FailoverDecision => ({ type: 'refuse', reason });
  const unprotected = explainUnprotected(group);
  if (unprotected !== undefined) return refuse(unprotected);
  if (problem === undefined || explainBusy(group) !== undefined) return { type: 'wait' };
  if (problem === 'missing' || problem === 'behind') return refuse('its node is up, but lacks the newest data');
  if (isAgentStopped(view.get('NODE', group.ownerId)))
    return refuse(`the agent on ${hostnameOf(view, group.ownerId)} was stopped, and starting it loses no writes`);
  if (!isBehindFence(group)) return refuse('a task without a fence may still be writing to it');
  const target = chooseTarget(group, nowMs, tryPlacement, { needsImages: true });
  if (typeof target === 'string') return refuse(target);
  const ageMs = failedAtMs(group, nowMs) - target.takenAtMs;
  if (ageMs > maxAgeMs) {
    const { lostMs, divergedCopyAtMs } = lossOf(group, target, nowMs);
    // Nothing says when tasks that ran on last wrote, or when two copies diverged.
    const mayHaveRunOn = problem === 'sick' || lastStandbyRenewalMs(group, nowMs) > foundLostAtMs(group, nowMs);
    const age =
      mayHaveRunOn || divergedCopyAtMs !== undefined
        ? `may lack ${Math.ceil(lostMs / 1000)}s of writes`
        : `was ${Math.ceil(ageMs / 1000)}s old at the time of the failure`;
    return refuse(`the copy on ${hostnameOf(view, target.nodeId)} ${age}, and ${maxAgeLabel} is ${maxAgeMs / 1000}s`);
  }
  // Do not fail over while the services are stopped, because that would lose their last writes for no benefit.
  if (!isMeantToRun(group)) return { type: 'wait' };
  // Wait for an owner node that is expected back from a shutdown. It could not move the volumes to a standby node, and will probably return
  // with their newest data.
  if (isExpectedBack(view.get('NODE', group.ownerId))) return { type: 'wait' };
  const untilMs = Math.max(
    graceEndMs(group, target, nowMs),
    ...records.map(({ promotion }) => pastTime(promotion?.startedAtMs ?? 0, nowMs) + retryMs),
  );
  if (untilMs > nowMs) return { type: 'wait', untilMs };
  // The tasks of a sick owner end only when the promotion stops them. It then waits for their end like any other.
  return problem === 'sick' || hasNoWriter(group, false) ? { type: 'promote', target } : { type: 'wait' };
}

export function beginPromotion(
  tx: Transaction,
  group: Group,
  { nodeId: toId, takenAtMs: snapshotAtMs }: Target,
  request: Pick<Promotion, 'id' | 'isAutomatic' | 'isConfirmed'>,
): void {
  const sources = [...group.sources];
  const promotion = { ...request, fromId: group.ownerId, toId, snapshotAtMs, sources, generation: 0, error: '' };
  for (const source of sources) {
    edit(tx, source, (record) => {
      const snapshotId = standbyOn(record, toId)?.snapshot?.id ?? '';
      return { ...record, failoverError: '', promotion: { ...promotion, snapshotId, startedAtMs: tx.nowMs } };
    });
    tx.touch('VOLUME', source);
  }
  // Stop the tasks only if the owner is reachable. The tasks of an unreachable owner are left alone, so that they keep running if it
  // returns in time.
  if (isReady(group.ownerId, group.view)) stopTasks(tx, group);
}

/** Returns the group of volumes that an active promotion covers, or the reason why the promotion cannot continue. */
export function checkPromotion(view: View, source: string): Group | string {
  const promotion = activePromotion(view.get('REPLICATION', source));
  const group = groupOf(source, view);
  if (promotion === undefined || group?.ownerId !== promotion.fromId) return 'the volume has another owner now';
  if (group.problem === undefined) return `${hostnameOf(view, group.ownerId)} is back, and has the newest data`;
  if (!isReady(promotion.toId, view)) return `${hostnameOf(view, promotion.toId)} went down`;
  const isSame = (record: Replication): boolean =>
    activePromotion(record)?.id === promotion.id &&
    standbyOn(record, promotion.toId)?.snapshot?.id === record.promotion?.snapshotId;
  if (group.sources.join() !== promotion.sources.join() || !group.records.every(isSame))
    return 'the volumes or their copies changed meanwhile';
  return explainPartial(group) ?? explainBusy(group) ?? group;
}

/**
 * Returns the group of volumes that the promotion covers. Throws unless the promotion is still active and no task can be writing to the old
 * copy.
 */
function fencedGroup(view: View, source: string, id: string): Group {
  const group = checkPromotion(view, source);
  if (typeof group === 'string') throw new AppError('failedPrecondition', group);
  const promotion = group.records[0]?.promotion;
  if (promotion?.id !== id || !hasNoWriter(group, promotion.isConfirmed))
    throw new AppError('unavailable', 'the previous tasks may still be running');
  return group;
}

/**
 * Chooses each volume's next generation, the counter that rises with each change of its owner. The value is above any that the target node
 * has seen, and is stored so that a new leader keeps it.
 */
export function beginActivation(tx: Transaction, source: string, id: string, seen: (source: string) => number): void {
  for (const one of fencedGroup(tx.view, source, id).sources) {
    const generation = Math.max(tx.get('VOLUME', one)?.generation ?? 0, seen(one)) + 1;
    edit(tx, one, (record) =>
      record.promotion?.generation === 0 ? { ...record, promotion: { ...record.promotion, generation } } : record,
    );
  }
}

/** Whether a standby may have writes that the promoted snapshot lacks. */
function mayExceed(source: string, standby: Standby, { snapshotId, snapshotAtMs }: Promotion, view: View): boolean {
  const { snapshot } = standby;
  if (snapshot === undefined || snapshot.id === snapshotId) return false;
  if (hasDiverged(source, standby, view)) return true;
  return createdAtMsOf(snapshot.id) > createdAtMsOf(snapshotId) || snapshot.takenAtMs > snapshotAtMs;
}

/** Completes a promotion by making the target the owner of all the group's volumes in one transaction. */
export function completePromotion(tx: Transaction, source: string, id: string): void {
  const group = fencedGroup(tx.view, source, id);
  const volumes = new Volumes(tx.view);
  stopTasks(tx, group);
  denyLeases(tx, group);
  const operation = { id, cause: 'CAUSE_FAILOVER' } as const;
  const target = tx.get('NODE', group.records[0]?.promotion?.toId ?? '');
  if (target !== undefined) handOverRefillable(tx, group, operation, target);
  for (const { promotion, ...record } of group.records) {
    const volume = withNoneSuperseded(volumes.get(record.id));
    const [old, to] = [copyOn(volume, group.ownerId), tx.get('NODE', promotion?.toId ?? '')];
    if (promotion === undefined || old === undefined || to === undefined)
      throw new AppError('internal', 'incomplete promotion');
    const generation = Math.max(promotion.generation, volume.generation + 1);
    const left = withReplacedCopy(volume, old, to.id);
    const promoted = withCopy(left, { ...newCopy(tx.view, to, record.id), state: 'COPY_PRESENT' });
    recordStale(tx, promoted, operation);
    tx.update('VOLUME', { ...promoted, generation });
    // Touch the old owner's node, so that this transaction conflicts with a report that the node is back.
    tx.touch('NODE', group.ownerId);
    const { snapshotId, snapshotAtMs, isAutomatic, sources } = promotion;
    const keepAs = keptName(record.id, old.hostname, tx.nowMs);
    // A sick owner may only be unable to read its copy.
    const isGone = group.problem === 'missing' && reportsGone(group.view, group.ownerId, record.id);
    const newer = record.standbys.filter((one) => mayExceed(record.id, one, promotion, group.view));
    const rest = withoutStandby(
      newer.reduce((all, one) => withDivergedStandby(all, one, operation), withFreshOwner(record)),
      to.id,
    );
    tx.update('REPLICATION', {
      ...withCleanup(rest, old, { action: 'CLEANUP_KEEP_VOLUME', keepAs, snapshotId, snapshotAtMs, operation }),
      sourceNodeId: to.id,
      isFenced: false,
      lastFailover: {
        id,
        atMs: tx.nowMs,
        from: old.hostname,
        to: to.description.hostname,
        isAutomatic,
        snapshotAtMs,
        ...lossOf(group, { nodeId: to.id, takenAtMs: snapshotAtMs }, tx.nowMs),
        divergedVolume: isGone ? '' : keepAs,
        generation,
        sources,
      },
    });
  }
}

/** Marks a promotion as failed, after which the tasks wait for the old owner again. Does nothing if the promotion has already ended. */
export function failPromotion(
  tx: Transaction,
  { id, sources }: Promotion,
  error: string,
  { isCancelled = false } = {},
): void {
  for (const source of sources) {
    const record = tx.get('REPLICATION', source);
    const promotion = activePromotion(record);
    if (record === undefined || promotion?.id !== id) continue;
    const failed = {
      ...record,
      promotion: { ...promotion, error, ...(isCancelled && sinceVersion5(tx.view, { isCancelled })) },
    };
    const to = { nodeId: promotion.toId, hostname: hostnameOf(tx.view, promotion.toId) };
    const keepAs = keptName(source, to.hostname, tx.nowMs);
    const operation = { id, cause: 'CAUSE_FAILOVER' } as const;
    const undo = { action: 'CLEANUP_KEEP_VOLUME', keepAs, snapshotId: promotion.snapshotId, operation } as const;
    tx.update('REPLICATION', promotion.generation === 0 ? failed : withCleanup(failed, to, undo));
    raiseGeneration(tx, source, promotion.generation);
  }
}
