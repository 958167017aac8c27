import type { BackupOverview } from '../../../proto/gen/tallship/v1/BackupOverview.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isFinished, isRestorable, isSaved, overdueMs, problemOf } from '../../../proto/model/backups.ts';
import type { BackupItem, BackupRun } from '../../../proto/model/backups.ts';
import { volumeOptionsOf } from '../../../proto/model/replication-options.ts';
import { ago } from '../../output/units.ts';
import type { Rated, Volume, Volumes } from '../tables-api.ts';

/** A standby is late after this many intervals, but not within a minute: a transfer takes time too. */
const late = { intervals: 3, msMin: 60_000 };

/** States in which the copy's protection is not the question. */
const states: Readonly<Record<string, Pick<Volume, 'verdict' | 'reasons'>>> = {
  missing: { verdict: failed('Missing'), reasons: ['It was deleted or emptied, or its disk is not mounted'] },
  unavailable: { verdict: failed('Unavailable'), reasons: ['Its host is down or was removed'] },
  outdated: {
    verdict: failed('Outdated'),
    reasons: ['Its host was restored from a disk snapshot; adopt or restore it'],
  },
  reserved: { verdict: unknown('Being created'), reasons: [] },
  stale: { verdict: unknown('Left over'), reasons: ['It was given up, replaced or moved away; no task uses it'] },
  unpinned: { verdict: unknown('Not managed'), reasons: ['It is on a network file system, or disposable'] },
};

const replaced = {
  verdict: unknown('Left over'),
  reasons: ['A restore replaced it; delete it when you are satisfied'],
};

/** Rates each copy by what would be left of it if its host were lost. `overview` is undefined if the managers have no backups. */
export function describeVolumes(
  copies: readonly VolumeCopy[],
  overview: BackupOverview | undefined,
  nowMs: number,
): Volumes {
  const lapse = overview?.repository ? lapseOf(overview, nowMs) : 'Backups are not configured';
  const runs = overview?.runs.filter(isFinished) ?? [];
  const itemsBySource = Map.groupBy(
    runs.flatMap((run) => run.items.flatMap((item) => item.sources.map(({ source }) => ({ source, run, item })))),
    ({ source }) => source,
  );
  const inUse = Map.groupBy(
    copies.filter(({ status }) => status !== 'stale'),
    ({ source }) => source,
  );
  const volumes = copies.map((copy) => {
    // The backups of a volume's only copy still count after a move.
    const isOnly = copy.status !== 'stale' && inUse.get(copy.source)?.length === 1;
    const own = (itemsBySource.get(copy.source) ?? []).filter(({ item }) => isOnly || item.nodeId === copy.nodeId);
    return describeVolume(copy, backupOf(own, runs[0], lapse, nowMs), overview?.servedBy);
  });
  return { volumes, backups: summaryOf(overview, lapse, nowMs) };
}

function lapseOf({ paused, nextRunAtMs }: BackupOverview, nowMs: number): string {
  if (paused !== '') return `Backups are off (${paused})`;
  return nextRunAtMs > 0 && nowMs - nextRunAtMs > overdueMs ? 'A scheduled backup is more than an hour late' : '';
}

function summaryOf(overview: BackupOverview | undefined, lapse: string, nowMs: number): Rated {
  if (!overview?.repository) return degraded(`${lapse}. Set them up with: tsctl backup configure`);
  if (lapse !== '') return degraded(lapse);
  const [last, damage] = [overview.runs.find(isFinished), overview.verification?.errors[0]];
  if (damage !== undefined) return failed(`The backups failed verification: ${damage}`);
  if (last === undefined) return unknown(`No backup to ${overview.repository} has finished yet`);
  const text = `Last backup ${ago(last.finishedAtMs, nowMs)}, to ${overview.repository}`;
  return last.state === 'BACKUP_COMPLETE' ? ok(text) : degraded(`${text}, with errors: ${problemOf(last)}`);
}

interface Backup {
  readonly shown: Volume['backup'];
  /** Empty if the latest run has saved it, and the next is not overdue. */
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
  const { capturedAtMs: atMs, bytes } = saved.item;
  return { shown: { ...(problem ? degraded : ok)(ago(atMs, nowMs)), atMs, bytes }, problem };
}

function describeVolume(
  { source, hostname, services, status, protection }: VolumeCopy,
  backup: Backup,
  backupHost?: string,
): Volume {
  const lateMs = Math.max(late.msMin, late.intervals * volumeOptionsOf(protection?.labels ?? {}).intervalMs);
  const standbys = (protection?.standbys ?? []).map(({ hostname: host, ageMs, error }) => {
    const problem = error || (ageMs === undefined ? 'not made yet' : ageMs > lateMs ? 'late' : '');
    const text = ageMs === undefined ? 'no copy yet' : ago(0, ageMs);
    return { shown: { host, ...(problem ? degraded : ok)(text) }, problem: problem && `Copy on ${host}: ${problem}` };
  });
  const ofCopies = [protection?.error ?? '', ...standbys.map(({ problem }) => problem)].filter(Boolean);
  const hasCopy = protection?.standbys.some(({ ageMs }) => ageMs !== undefined) === true;
  const hasBackup = backup.shown.atMs !== undefined;
  const isBeside = hasBackup && !hasCopy && backupHost === hostname;
  const verdict = (): Rated => {
    if (!hasCopy && !hasBackup) return failed('Unprotected');
    if (hasBackup && backup.problem) return degraded('Stale backup');
    if (ofCopies.length > 0) return degraded('Stale copy');
    if (isBeside) return degraded('One host only');
    // A copy repeats a deletion within seconds.
    return hasBackup ? ok(hasCopy ? 'Copied, backed up' : 'Backed up') : degraded('No backup');
  };
  const reasons = [backup.problem, ...ofCopies, isBeside ? 'The backups are on the same host' : ''].filter(Boolean);
  const isReplaced = services.length === 0 && /-before-restore-\d{8}-\d{6}$/.test(source);
  return {
    name: source,
    host: hostname,
    services,
    standbys: standbys.map(({ shown }) => shown),
    backup: backup.shown,
    ...(states[status] ?? (isReplaced ? replaced : { verdict: verdict(), reasons })),
  };
}

function ok(text: string): Rated {
  return { text, health: 'ok' };
}

function unknown(text: string): Rated {
  return { text, health: 'unknown' };
}

function degraded(text: string): Rated {
  return { text, health: 'degraded' };
}

function failed(text: string): Rated {
  return { text, health: 'failed' };
}
