import type { BackupOverview } from '../../../proto/gen/tallship/v1/BackupOverview.ts';
import type { DataStatus } from '../../../proto/gen/tallship/v1/DataStatus.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import {
  isFinished,
  isRestorable,
  isSaved,
  isWhole,
  itemsBySource,
  problemOf,
} from '../../../proto/model/backups/backups.ts';
import type { BackupItem, BackupRun } from '../../../proto/model/backups/backups.ts';
import { parseSetAside } from '../../../proto/model/data/set-aside.ts';
import { ago } from '../../output/units.ts';
import type { Rated, Volume, Volumes } from '../tables-api.ts';

/**
 * The words for each state that the leader gives a volume copy, such as `missing`. They are shown in place of the volume's protection.
 */
const states: Readonly<Record<string, Pick<Volume, 'verdict' | 'reasons'>>> = {
  missing: { verdict: failed('Missing'), reasons: ['It was deleted or emptied, or its disk is not mounted'] },
  unavailable: { verdict: failed('Unavailable'), reasons: ['Its host is down or was removed'] },
  outdated: {
    verdict: failed('Outdated'),
    reasons: ['Its host was restored from a disk snapshot; adopt or restore it'],
  },
  reserved: { verdict: unknown('Being created'), reasons: [] },
  unreported: { verdict: unknown('Not created'), reasons: ['No host has reported it'] },
  stale: { verdict: unknown('Left over'), reasons: ['It was given up, replaced or moved away; no task uses it'] },
  unpinned: { verdict: unknown('Not managed'), reasons: ['It is on a network file system, disposable, or anonymous'] },
};

const setAside = {
  verdict: unknown('Left over'),
  reasons: ['A restore, move or failover replaced it; delete it when you are satisfied'],
};

/**
 * Says for each copy what would be left of it if its host were lost. Whether that is too little or too old is for the leader's list of
 * problems and risks to say. `overview` is undefined if the managers have no backups.
 */
export function describeVolumes(
  listed: readonly VolumeCopy[],
  overview: BackupOverview | undefined,
  nowMs: number,
  data: readonly DataStatus[] = [],
): Volumes {
  const lapse = overview?.repository ? lapseOf(overview) : 'Backups are not configured';
  const runs = overview?.runs.filter(isFinished) ?? [];
  const items = itemsBySource(runs);
  const uses = Map.groupBy(data, keyOf);
  const keys = new Set(listed.map(keyOf));
  const copies = [...listed, ...[...uses].flatMap(([key, [first]]) => (first && !keys.has(key) ? copyOf(first) : []))];
  const inUse = Map.groupBy(
    copies.filter(({ status }) => status !== 'stale'),
    ({ source }) => source,
  );
  const volumes = copies.map((copy) => {
    // If this is the volume's only copy, count its backups from any node, because the volume may have moved.
    const isOnly = copy.status !== 'stale' && inUse.get(copy.source)?.length === 1;
    const own = (items.get(copy.source) ?? []).filter(({ item }) => isOnly || item.nodeId === copy.nodeId);
    const users = uses.get(keyOf(copy)) ?? [];
    // A backup of one stack counts only for the volumes that it lists.
    const last = runs.find((run) => isWhole(run) || own.some((one) => one.run === run));
    // Do not show the volume as excluded if the last run saved it anyway. A dump can save data whose files are excluded.
    const isDumped = own.some(({ run, item }) => run === last && isSaved(item));
    const exclusion = !isDumped && users[0]?.exclusion && `Left out of backups: ${users[0].exclusion}`;
    return describeVolume(copy, users, backupOf(own, last, exclusion || lapse, nowMs), overview?.servedBy);
  });
  return { volumes, backups: summaryOf(overview, lapse, nowMs) };
}

function keyOf({ nodeId, source }: Pick<VolumeCopy, 'nodeId' | 'source'>): string {
  return `${nodeId} ${source}`;
}

/** Makes a copy record for data that `volume ls --cluster` does not list, such as most anonymous volumes. */
function copyOf({ source, nodeId, hostname, exclusion }: DataStatus): VolumeCopy {
  const status = nodeId === '' && exclusion === '' ? 'unreported' : 'active';
  return { source, nodeId, hostname, status, services: [], projectKey: '', images: {} };
}

function lapseOf({ paused }: BackupOverview): string {
  return paused === '' ? '' : `Backups are off (${paused})`;
}

function summaryOf(overview: BackupOverview | undefined, lapse: string, nowMs: number): Rated {
  if (!overview?.repository) return unknown(`${lapse}. Set them up with: tsctl backup configure`);
  if (lapse !== '') return unknown(lapse);
  const [last, damage] = [overview.runs.filter(isWhole).find(isFinished), overview.verification?.errors[0]];
  if (damage !== undefined) return failed(`The backups failed verification: ${damage}`);
  if (last === undefined) return unknown(`No backup to ${overview.repository} has finished yet`);
  const text = `Last backup ${ago(last.finishedAtMs, nowMs)}, to ${overview.repository}`;
  return last.state === 'BACKUP_COMPLETE' ? ok(text) : unknown(`${text}, with errors: ${problemOf(last)}`);
}

interface Backup {
  readonly shown: Volume['backup'];
  /** What is wrong with the volume's backup. Empty if the latest run saved the volume and backups are on. */
  readonly problem: string;
}

function backupOf(
  newestFirst: readonly { run: BackupRun; item: BackupItem }[],
  last: BackupRun | undefined,
  lapse: string,
  nowMs: number,
): Backup {
  const saved = newestFirst.find(({ run, item }) => isRestorable(run) && isSaved(item));
  const latest = newestFirst.find(({ run }) => run === last)?.item;
  const miss = (): string => {
    if (last === undefined) return 'No backup has finished yet';
    if (latest?.skipped) return `Left out of backups: ${latest.skipped}`;
    const error = latest?.error || last.error;
    return error ? `The last backup failed: ${error}` : 'It was not in the last backup';
  };
  const problem = lapse || (saved !== undefined && saved.run === last ? '' : miss());
  if (saved === undefined) return { shown: unknown('none'), problem };
  // A run can have both a dump and the files. The volume's size is that of the files.
  const files = newestFirst.find(({ run, item }) => run === saved.run && item.kind === 'BACKUP_DATA' && isSaved(item));
  const { capturedAtMs: atMs, bytes } = (files ?? saved).item;
  return { shown: { ...(problem ? unknown : ok)(ago(atMs, nowMs)), atMs, bytes }, problem };
}

function describeVolume(
  { source, hostname, services: pinned, stack, status, protection, leftover }: VolumeCopy,
  users: readonly DataStatus[],
  backup: Backup,
  backupHost?: string,
): Volume {
  const [use] = users;
  const services = [...new Set([...pinned, ...users.map(({ service }) => service)])];
  const standbys = (protection?.standbys ?? []).map(({ hostname: host, ageMs, error }) => {
    const problem = error || (ageMs === undefined ? 'not made yet' : '');
    const text = ageMs === undefined ? 'no copy yet' : ago(0, ageMs);
    return { shown: { host, ...(problem ? unknown : ok)(text) }, problem: problem && `Copy on ${host}: ${problem}` };
  });
  const ofCopies = [protection?.error ?? '', ...standbys.map(({ problem }) => problem)].filter(Boolean);
  const hasCopy = protection?.standbys.some(({ ageMs }) => ageMs !== undefined) === true;
  const hasBackup = backup.shown.atMs !== undefined;
  const isBeside = hasBackup && !hasCopy && backupHost === hostname;
  const known = [backup.problem, ...ofCopies, isBeside ? 'The backups are on the same host' : ''].filter(Boolean);
  const rate = (): Pick<Volume, 'verdict' | 'coverage'> => {
    if (use?.exclusion && backup.problem && standbys.length === 0)
      return { verdict: unknown('Left out'), coverage: 'left out' };
    // A standby copy is no backup, because an accidental deletion is replicated to the standby within seconds.
    if (!hasBackup) return { verdict: unknown(hasCopy ? 'No backup' : 'Unprotected') };
    const isSound = known.length === 0 && !use?.problems.length;
    return { verdict: (isSound ? ok : unknown)(hasCopy ? 'Copied, backed up' : 'Backed up'), coverage: 'backed up' };
  };
  // Leave the advice for lost data to the list of problems, which knows whether the host answers and whether a restore can work.
  const problems = use?.fact === undefined ? (use?.problems ?? []) : use.problems.with(0, use.fact);
  // Add the leader's problems only if no problem with a copy or a backup is listed, because they would repeat it in other words.
  const reasons = ofCopies.length > 0 || (hasBackup && backup.problem) ? known : [...known, ...problems];
  // Go by the name too, because older managers do not report leftovers.
  const isSetAside = leftover?.kind === 'set-aside' || (services.length === 0 && parseSetAside(source) !== undefined);
  const state = states[status] ?? (isSetAside ? setAside : { ...rate(), reasons });
  const ofLeftover = [...(leftover?.kind === 'unused' ? ['No service mounts it'] : []), ...(leftover?.warnings ?? [])];
  return {
    name: use?.isAnonymous ? `${use.service}:${use.target}` : source,
    source,
    host: hostname,
    ...(stack !== undefined && { stack }),
    services,
    standbys: standbys.map(({ shown }) => shown),
    backup: backup.shown,
    ...state,
    reasons: [...state.reasons, ...ofLeftover, ...(use?.otherData ?? [])],
  };
}

function ok(text: string): Rated {
  return { text, health: 'ok' };
}

function unknown(text: string): Rated {
  return { text, health: 'unknown' };
}

function failed(text: string): Rated {
  return { text, health: 'failed' };
}
