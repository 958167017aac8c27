/** The ways to get back data that is lost, the least lossy first. */
import { tsctl } from '../../../proto/base/text/command-line.ts';
import { isUnderway, itemsAround } from '../../../proto/model/backups/restore.ts';
import { isAgentStopped } from '../../../proto/model/cluster/shutdown.ts';
import { backupTimesOf, hasReplicaCopies, promotableStandbys } from '../../../proto/model/data/recovery-advice.ts';
import { volumeOptionsOf } from '../../../proto/model/data/replication-options.ts';
import { restoreStepsOf } from '../../../proto/model/data/restore-steps.ts';
import { isSick } from '../../../proto/model/health/conditions.ts';
import type { Place } from '../../../proto/model/health/faults/data.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import type { Service } from '../../../proto/model/index.ts';
import { groupKeyOf } from '../../../proto/model/services/service-options.ts';
import { repositoryHostOf } from '../../protection/index.ts';
import type { View } from '../../store/index.ts';
import { entryOn, hasUnrecordedData } from '../../volumes/inventory/node-inventory.ts';
import { hasDiverged, ownerProblemOf } from '../../volumes/replication/state.ts';
import { labelsOfVolume } from '../../volumes/settings/labels.ts';
import { Volumes } from '../../volumes/volumes.ts';
import { nameOf } from '../check.ts';
import type { Advice, Present } from './advice.ts';

/** Shows all the ways for a volume or directory. */
export const listCopies = suggest('volume ls', '--cluster');

export function usersOf(view: View, source: string): Service[] {
  return (view.get('VOLUME', source)?.claims ?? []).flatMap(({ service }) => view.byName('SERVICE', service) ?? []);
}

/** Why no restore can work now. `nodeId` is set if the reason is that the node with the backup directory is down. */
export function restoreObstacleOf({ view, probes }: Present): { reason: string; nodeId?: string } | undefined {
  const host = repositoryHostOf(view);
  if (host?.node?.status.state === 'DOWN' && host.node.status.hasLeft !== true)
    return {
      reason: `no restore works while ${nameOf(host.node)}, which has the backups, is down`,
      nodeId: host.node.id,
    };
  const isGone = host !== undefined && (host.node === undefined || host.node.status.hasLeft === true);
  const state = isGone ? 'unreachable' : (probes?.repository() ?? 'in-doubt');
  if (state === 'unreachable') return { reason: 'no restore works until the backups can be reached' };
  return state === 'in-doubt' ? { reason: 'the backup repository is being tested' } : undefined;
}

/** The restore or the failover that is going to bring the data back. Any other way would lose more, or skip the fence. */
export function recoveryUnderway({ source, nodeId }: Place, { view }: Present): Advice | undefined {
  const restore = view.list('RESTORE').find((one) => isUnderway(one) && itemsAround(one, source).length > 0);
  const waitFor = (remedy: Advice['remedy'], wait: string): Advice => ({ remedy, wait, manual: wait });
  if (restore !== undefined) return waitFor(suggest('operation wait', restore.id), 'a restore is running');
  const [replication, node] = [view.get('REPLICATION', source), view.get('NODE', nodeId)];
  if (replication?.promotion?.error === '') return waitFor(listCopies, 'a standby copy is taking over');
  const isLost = node?.status.state !== 'READY' || replication?.ownerLostAtMs !== undefined;
  const isAutomatic = volumeOptionsOf(labelsOfVolume(view, source)).failover === 'auto';
  const isPossible = promotableStandbys(replication).length > 0 && replication?.failoverError === '';
  if (!isLost || !isAutomatic || !isPossible || isStopped(view, nodeId)) return undefined;
  return {
    remedy: listCopies,
    wait: 'the automatic failover starts once the failed node can no longer write to the volume',
    manual: 'wait for the automatic failover',
  };
}

/** Whether a node is down because its agent was stopped. No copy then takes over by itself. */
function isStopped(view: View, nodeId: string): boolean {
  const node = view.get('NODE', nodeId);
  return node?.status.state === 'DOWN' && isAgentStopped(node);
}

/** What differs between the kinds of loss. */
interface Loss {
  /** What brings the copy itself back. */
  readonly manual?: string;
  /** What to do without a standby copy or a backup, other than giving up. */
  readonly withoutCopy?: string;
  /** Whether the copy is gone, so that a restore overwrites nothing. */
  readonly isDeleted?: boolean;
  /** Copies that lose less than a standby copy or a backup. */
  readonly newer?: readonly Advice[];
  /** Copies that lose more. */
  readonly older?: readonly Advice[];
  readonly giveUp?: Advice;
}

export function waysOf(place: Place, present: Present, loss: Loss): Advice[] {
  const { view } = present;
  const { source, nodeId } = place;
  const { newer = [], older = [] } = loss;
  const giveUp = loss.giveUp === undefined ? [] : [loss.giveUp];
  const first = (advice: Advice, ...manual: (string | undefined)[]): Advice => ({
    ...advice,
    manual: manual.filter(Boolean).join(', or '),
  });
  if (hasReplicaCopies(view.get('VOLUME', source))) {
    const caveats = ['the other replicas keep their own copies'];
    return [first({ remedy: listCopies, caveats }, loss.manual), ...newer, ...giveUp];
  }
  const hasBackup = backupTimesOf(source, view.list('BACKUP_RUN')).length > 0;
  const obstacle = hasBackup ? restoreObstacleOf(present) : undefined;
  const canRestore = hasBackup && obstacle === undefined;
  const recoveries = [...promotionsOf(place, view), ...(canRestore ? [restoreOf(place, view)] : [])]
    .toSorted((a, b) => b.atMs - a.atMs)
    .map(({ advice }) => advice);
  const caveats = [promotionObstacleOf(view, source), obstacle?.reason].flatMap((text) => text || []);
  // A repository that cannot be read may yet be repaired, and then the data need not be given up.
  const isUnread = obstacle !== undefined && obstacle.nodeId === undefined;
  const step = nextStep(place, view, { canRestore, isDeleted: loss.isDeleted === true });
  const hasCopy = newer.length + recoveries.length + older.length > 0 || hasBackup;
  const lastResort = giveUp.map((way) =>
    obstacle?.nodeId === nodeId ? { ...way, purpose: `only if it is lost for good, ${way.purpose}` } : way,
  );
  return [
    first(
      isUnread && step === listCopies
        ? { remedy: suggest('backup ls'), hint: obstacle.reason, caveats }
        : {
            remedy: step,
            caveats,
            ...(step.losesData && { hint: 'the command loses the writes that its copy lacks' }),
          },
      loss.manual,
      hasCopy ? undefined : loss.withoutCopy,
    ),
    ...newer,
    ...recoveries,
    ...(isUnread ? [] : [...older, ...lastResort]),
  ];
}

/** The one command of an entry. A restore drops the writes since the backup, so it is a dry run unless the data is gone anyway. */
function nextStep(
  { source, nodeId }: Place,
  view: View,
  { canRestore, isDeleted }: Record<'canRestore' | 'isDeleted', boolean>,
): Advice['remedy'] {
  const replication = view.get('REPLICATION', source);
  if (promotableStandbys(replication).length > 0 && !isStopped(view, nodeId)) return suggest('volume promote', source);
  if (!canRestore || replication?.standbys.some(({ snapshot }) => snapshot !== undefined)) return listCopies;
  const { args } = restoreOf({ source, nodeId }, view).advice.remedy;
  return suggest(isDeleted ? 'backup restore' : 'backup restore --dry-run', ...args);
}

/** A way back, and the time of the data that it brings. */
interface Recovery {
  readonly atMs: number;
  readonly advice: Advice;
}

type Copy = Pick<Place, 'source' | 'nodeId'>;

/** The age of a copy when the data was lost. It is empty if that time is unknown, or if the owner is behind or sick and may have taken writes since. */
function ageOf({ source, nodeId }: Copy, view: View, atMs: number): string {
  const [replication, node] = [view.get('REPLICATION', source), view.get('NODE', nodeId)];
  if (node !== undefined && isSick(node)) return '';
  const lostAtMs = replication?.ownerLostAtMs ?? (node?.status.state === 'READY' ? undefined : node?.updatedAtMs);
  return lostAtMs === undefined || replication?.isOwnerBehind ? '' : ` (${spanOf(lostAtMs - atMs)} old at the failure)`;
}

function promotionsOf(copy: Copy, view: View): Recovery[] {
  const standbys = promotableStandbys(view.get('REPLICATION', copy.source));
  const diverged = standbys.filter((standby) => hasDiverged(copy.source, standby, view));
  // The other standbys hold nothing that the running owner lacks.
  const useful = diverged.length > 0 && ownerProblemOf(copy.source, view) === 'behind' ? diverged : standbys;
  return useful.map((standby) => {
    const { hostname, snapshot } = standby;
    const atMs = snapshot?.takenAtMs ?? 0;
    const age = diverged.includes(standby) ? ' (diverged at an unknown time)' : ageOf(copy, view, atMs);
    const purpose = `start on the copy on ${hostname}${age}`;
    return { atMs, advice: { remedy: suggest('volume promote', copy.source, hostname), purpose } };
  });
}

function promotionObstacleOf(view: View, source: string): string | undefined {
  const { promoteError, failoverError, standbys = [] } = { ...view.get('REPLICATION', source) };
  const blocked = standbys.find(({ snapshot, obstacle }) => snapshot !== undefined && obstacle !== '');
  return promoteError || failoverError || (blocked && `a standby copy cannot be promoted yet: ${blocked.obstacle}`);
}

function restoreOf(copy: Copy, view: View): Recovery {
  const times = backupTimesOf(copy.source, view.list('BACKUP_RUN'));
  const atMs = Math.max(...times);
  const nodes = view.get('NODE', copy.nodeId)?.status.state === 'READY' ? [] : view.list('NODE');
  const { restore, updates } = restoreStepsOf(copy.source, usersOf(view, copy.source), nodes);
  const which = times.length === 1 ? 'the backup' : `the newest of ${times.length} backups`;
  const advice = {
    remedy: suggest('backup restore', ...restore),
    purpose: `restore ${which}${ageOf(copy, view, atMs)}`,
    // The updates come first, because a restore fails if the services cannot start afterwards.
    ...(updates.length > 0 && { before: updates, hint: 'change the Compose file too' }),
  };
  return { atMs, advice };
}

/** The ways for data whose node is lost. `manual` is what brings that node back. */
export function waysWithoutNode(place: Place, present: Present, manual: string): Advice[] {
  const { view } = present;
  const { source, hostname } = place;
  const remedy = suggest('volume forget', source, hostname);
  const hasStandby = promotableStandbys(view.get('REPLICATION', source)).length > 0;
  // A standby copy is safer than one of unknown origin.
  const newer = hasStandby ? [] : separateCopiesOf(view, source);
  // A member of a clustered application starts empty, because a backup is older than the other members' data.
  if (!hasStandby && usersOf(view, source).some((service) => groupKeyOf(service) !== undefined)) {
    const purpose = 'if it is lost for good, start the member empty on a node without one,';
    return [{ remedy: listCopies, manual }, ...newer, { remedy, purpose }];
  }
  const full = view.get('REPLICATION', source)?.standbys.find(({ nodeId, snapshot }) => {
    const node = view.get('NODE', nodeId);
    return snapshot !== undefined && node?.status.state === 'READY' && node.description.diskPressure !== undefined;
  });
  return waysOf(place, present, {
    manual:
      full && !hasStandby ? `${manual}, or free disk space on ${full.hostname}, which has a standby copy` : manual,
    withoutCopy: `restore a backup of your own on another node and adopt that copy (see \`${tsctl('volume', 'adopt', '--help')}\`)`,
    newer,
    older: staleCopiesOf(view, source),
    giveUp: { remedy, purpose: 'give up the data' },
  });
}

/** The copies that the volume's record lacks, such as a restored archive, or a copy that was promoted after the cluster's snapshot. */
function separateCopiesOf(view: View, source: string): Advice[] {
  return new Volumes(view).nodes
    .filter((node) => node.status.state === 'READY' && hasUnrecordedData(view, node, source))
    .filter((node) => entryOn(view, node, source)?.mark?.isStale !== true)
    .map(nameOf)
    .map((name) => ({ remedy: suggest('volume adopt', source, name), purpose: `use the separate copy on ${name}` }));
}

/** The most recent stale copy of an unreplicated volume, such as one that a move has left. */
function staleCopiesOf(view: View, source: string): Advice[] {
  if (view.get('REPLICATION', source) !== undefined) return [];
  const [latest, ...others] = (view.get('VOLUME', source)?.copies ?? [])
    .filter(({ state }) => state === 'COPY_STALE')
    .toSorted((a, b) => (b.sinceMs ?? 0) - (a.sinceMs ?? 0))
    .flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? [])
    .filter(({ status }) => status.state === 'READY')
    .map(nameOf);
  if (latest === undefined) return [];
  const more = others.length > 0 && { hint: `more on ${others.join(', ')}` };
  return [{ remedy: suggest('volume adopt', source, latest), purpose: 'go back to a stale copy', ...more }];
}

function spanOf(durationMs: number): string {
  const seconds = Math.max(0, Math.round(durationMs / 1000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)}m`;
  return seconds < 2 * 86_400 ? `${Math.round(seconds / 3600)}h` : `${Math.round(seconds / 86_400)}d`;
}
