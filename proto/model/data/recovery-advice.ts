/** Builds the advice for a user whose task waits for data on a lost node: which standby copies and backups also have that data. */
import { command } from '../../base/text/command-line.ts';
import type { BackupRun } from '../../gen/tallship/v1/BackupRun.ts';
import type { Replication } from '../../gen/tallship/v1/Replication.ts';
import type { Volume } from '../../gen/tallship/v1/Volume.ts';
import { dumpFor, isRestorable, isSaved } from '../backups/backups.ts';
import type { Node, Service } from '../objects.ts';
import { restoreStepsOf } from './restore-steps.ts';
import { volumeOptionsOf, type Labels } from './replication-options.ts';
import { groupKeyOf } from '../services/service-options.ts';

export interface Loss {
  readonly source: string;
  readonly hostname: string;
  /** When the node was found to be lost, if that is known. */
  readonly lostAtMs: number | undefined;
  readonly replication: Replication | undefined;
  /** The volume's labels in effect. */
  readonly labels?: Labels | undefined;
  readonly runs: readonly BackupRun[];
  /** Whether the backup directory is on the same node as the data. */
  readonly hasRepository?: boolean;
  /** The hostname of the node with the backup directory, if that node is down. */
  readonly lostRepositoryHost?: string | undefined;
  /** The volume's copies, and its claims: the service slots that use it and their nodes. `serviceOf` finds those services by name. */
  readonly volume?: (Pick<Volume, 'claims'> & Partial<Pick<Volume, 'copies'>>) | undefined;
  readonly serviceOf?: (name: string) => Service | undefined;
  /** The cluster's nodes. They are given if the data has to be restored or adopted on another node. */
  readonly nodes?: readonly Node[];
}

/** Advice on how to delete a volume that the cluster has set aside on a node. */
export function removalAdvice(name: string, hostname: string): string {
  return `delete it with ${command('--node', hostname, 'volume', 'rm', name)}`;
}

/** Advice to save a diverged volume before deleting it, because it may hold the only copy of the last writes before a failover. */
export function divergedAdvice(name: string, hostname: string): string {
  const save = command('--node', hostname, 'volume', 'backup', '-o', `${name}.tar.gz`, name);
  const remove = command('--node', hostname, 'volume', 'rm', '--leftover', name);
  return `it may have the only copy of the last writes, so save it with ${save} before you delete it with ${remove}`;
}

/** The standby copies that `volume promote` accepts, as far as the record tells. */
export function promotableStandbys(replication: Replication | undefined): Replication['standbys'] {
  if (replication === undefined || replication.promoteError !== undefined) return [];
  return replication.standbys.filter(({ snapshot, obstacle }) => snapshot !== undefined && obstacle === '');
}

/** When each backup from which the data can be restored was captured. */
export function backupTimesOf(source: string, runs: readonly BackupRun[]): number[] {
  return runs.filter(isRestorable).flatMap(({ items }) => {
    const own = items.filter(({ sources }) => sources.some((data) => data.source === source));
    // Skip a backup in which any copy of this volume or directory failed, even if another node's copy of the same name was saved. A restore
    // skips such a backup too.
    const isPartial = own.some(
      (item) => item.kind === 'BACKUP_DATA' && item.error !== '' && dumpFor(item, items) === undefined,
    );
    return isPartial ? [] : (own.find(isSaved)?.capturedAtMs ?? []);
  });
}

/** Whether replicas on several nodes have their own copies of the volume. */
export function hasReplicaCopies({ volume }: Pick<Loss, 'volume'>): boolean {
  return new Set(volume?.claims.flatMap(({ nodeId }) => nodeId || [])).size > 1;
}

function servicesOf({ volume, serviceOf }: Loss): Service[] {
  return (volume?.claims ?? []).flatMap(({ service }) => serviceOf?.(service) ?? []);
}

/** The commands that restore the data and let its services start. */
export function restoreText(loss: Loss): string {
  const { restore, updates } = restoreStepsOf(loss.source, servicesOf(loss), loss.nodes ?? []);
  // The updates come first, because a restore fails if the services cannot start afterwards.
  const text = [...updates, ['backup', 'restore', ...restore]].map((words) => command(...words)).join(' and then ');
  return updates.length === 0 ? text : `${text} (change the Compose file too)`;
}

/** The ways to get the data back without its node, the least lossy first. Empty if there is no copy and no backup. */
function recoveriesOf(loss: Loss): string[] {
  const { source, lostAtMs, replication, runs, lostRepositoryHost } = loss;
  // Give a copy's age at the time of the failure. The message is stored, so an age relative to the current time would soon be wrong.
  const age = (atMs: number): string => {
    const lossMs = replication?.ownerLostAtMs ?? lostAtMs;
    // Omit the age if the copy on the volume's owning node is merely out of date, because that node has not failed and may still be written
    // to.
    return lossMs === undefined || replication?.isOwnerBehind ? '' : ` (${spanOf(lossMs - atMs)} old at the failure)`;
  };
  const copies = promotableStandbys(replication).map(({ hostname, snapshot }) => {
    const atMs = snapshot?.takenAtMs ?? 0;
    const promote = command('volume', 'promote', source, hostname);
    return { atMs, text: `start on the copy on ${hostname}${age(atMs)} with ${promote}` };
  });
  const times = backupTimesOf(source, runs);
  const atMs = Math.max(...times);
  const which = times.length === 1 ? 'the backup' : `the newest of ${times.length} backups`;
  const how = lostRepositoryHost === undefined ? `with ${restoreText(loss)}` : `once ${lostRepositoryHost} is back`;
  const backup = { atMs, text: `restore ${which}${age(atMs)} ${how}` };
  return [...copies, ...(times.length === 0 ? [] : [backup])]
    .toSorted((a, b) => b.atMs - a.atMs)
    .map(({ text }) => text);
}

/** Lists the ways to recover the data, or `fallback` if there is none, followed by `last`. Also says what prevents any of them. */
export function explainRecoveries(loss: Loss, fallback: readonly string[], last: string): string {
  // Offer no restore if replicas on several nodes have their own copies. A restore replaces every copy, so it would also roll back the
  // healthy replicas.
  if (hasReplicaCopies(loss)) return `${last}; the other replicas keep their own copies`;
  const found = recoveriesOf(loss);
  const { promoteError, failoverError, standbys = [] } = { ...loss.replication };
  const blocked = standbys.find((standby) => standby.snapshot !== undefined && standby.obstacle !== '');
  const obstacle =
    promoteError || failoverError || (blocked && `a standby copy cannot be promoted yet: ${blocked.obstacle}`);
  const { source, runs, lostRepositoryHost } = loss;
  const isBlocked = lostRepositoryHost !== undefined && backupTimesOf(source, runs).length > 0;
  return [
    [...(found.length > 0 ? found : fallback), last].join(', or '),
    obstacle,
    isBlocked && `no restore works while ${lostRepositoryHost}, which has the backups, is down`,
  ]
    .filter(Boolean)
    .join('; ');
}

/** Offers the most recent stale copy of an unreplicated volume, such as one that a move has left, and names the nodes of the others. */
function staleChoicesOf({ source, volume, replication, nodes = [] }: Loss): string[] {
  if (replication !== undefined || hasReplicaCopies({ volume })) return [];
  const [latest, ...others] = (volume?.copies ?? [])
    .filter(({ state }) => state === 'COPY_STALE')
    .toSorted((a, b) => (b.sinceMs ?? 0) - (a.sinceMs ?? 0))
    .flatMap(({ nodeId }) => nodes.find(({ id, status }) => id === nodeId && status.state === 'READY') ?? [])
    .map(({ description }) => description.hostname);
  if (latest === undefined) return [];
  const more = others.length === 0 ? '' : ` (more on ${others.join(', ')})`;
  return [`go back to a stale copy with ${command('volume', 'adopt', source, latest)}${more}`];
}

/** Describes what a user can do about lost data, other than bringing the node back. */
export function explainChoices(loss: Loss): string {
  const { source, hostname, replication, labels = {} } = loss;
  const hasStandby = promotableStandbys(replication).length > 0;
  // Recommend only the automatic failover if one is due, because every other choice would lose more data.
  if (hasStandby && replication?.failoverError === '' && volumeOptionsOf(labels).failover === 'auto')
    return 'wait for the automatic failover';
  // For a member of a clustered application, recommend starting empty instead of restoring, because a backup is older than the other
  // members' data.
  if (servicesOf(loss).some((service) => groupKeyOf(service) !== undefined) && !hasStandby)
    return `if it is lost for good, start the member empty on a node without one, with ${command('volume', 'forget', source, hostname)}`;
  const manual = `restore a backup of your own on another node and adopt that copy (see ${command('volume', 'adopt', '--help')})`;
  const forget = `give up the data with ${command('volume', 'forget', source, hostname)}`;
  const stale = staleChoicesOf(loss);
  return explainRecoveries(loss, stale.length > 0 ? [] : [manual], [...stale, forget].join(', or '));
}

/** The advice for data on a node that is down. `others` are further ways to get the data back. */
export function explainDown(loss: Loss, others: readonly string[] = []): string {
  const { source, hostname, replication, runs, hasRepository = false } = loss;
  const isOnlyWay = others.length + promotableStandbys(replication).length === 0;
  if (hasRepository && isOnlyWay && backupTimesOf(source, runs).length > 0) {
    const forget = `start empty with ${command('volume', 'forget', source, hostname)}`;
    return `bring it back, because it also has the backups; only if it is lost for good, ${[...staleChoicesOf(loss), forget].join(', or ')}`;
  }
  // No backup can be restored while the node with the backup directory is down.
  return ['bring it back', ...others, explainChoices(hasRepository ? { ...loss, runs: [] } : loss)].join(', or ');
}

/** The advice for data whose file system is not mounted. It names no restore command, because a restore needs the file system. */
export function explainUnmounted({ source, runs, volume }: Loss, last: string): string {
  const times = backupTimesOf(source, runs);
  // A restore would also roll back the copies of other replicas.
  if (times.length === 0 || new Set(volume?.claims.flatMap(({ nodeId }) => nodeId || [])).size > 1)
    return `mount its file system, or ${last}`;
  return `mount its file system; if that is lost, mount an empty one and then restore its newest backup, or ${last}`;
}

/** The advice that replaces the ways to recover data while the backup repository cannot be read. */
export const restoreDeferred = 'no restore works until the backups can be reached';

function spanOf(durationMs: number): string {
  const seconds = Math.max(0, Math.round(durationMs / 1000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)}m`;
  return seconds < 2 * 86_400 ? `${Math.round(seconds / 3600)}h` : `${Math.round(seconds / 86_400)}d`;
}
