/**
 * Decides which backup runs to remove. A run is kept or removed as a whole, so a kept run still has its cluster state, images and files.
 */
import { isRestorable, isSaved, isWhole, newestFirst, orderOf } from '../../proto/model/backups/backups.ts';
import type { BackupItem, BackupRetention, BackupRun } from '../../proto/model/backups/backups.ts';

export const defaultRetention: BackupRetention = { last: 3, hourly: 0, daily: 7, weekly: 4, monthly: 6, yearly: 0 };

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/**
 * The last run that has a deleted volume expires once there are runs from this many later days. Counting days with runs, instead of elapsed
 * time, keeps a pause or a wrong clock from expiring it.
 */
const deletedDataDays = 60;

const periods: Readonly<Record<keyof BackupRetention, (run: BackupRun) => string | number>> = {
  last: ({ id, retryOf }) => retryOf[0] ?? id,
  hourly: ({ startedAtMs }) => Math.floor(startedAtMs / hourMs),
  daily: ({ startedAtMs }) => Math.floor(startedAtMs / dayMs),
  // 1 January 1970 was a Thursday, and weeks begin on Monday.
  weekly: ({ startedAtMs }) => Math.floor((startedAtMs / dayMs + 3) / 7),
  monthly: ({ startedAtMs }) => new Date(startedAtMs).toISOString().slice(0, 7),
  yearly: ({ startedAtMs }) => new Date(startedAtMs).getUTCFullYear(),
};

/**
 * The runs that the retention policy removes. Runs of other clusters never expire. The policy applies separately to the runs of the whole
 * cluster and to those of each stack, so that a run never takes the place of one that covers more.
 */
export function expiredRuns(all: readonly BackupRun[], clusterId: string, retention: BackupRetention): BackupRun[] {
  const runs = newestFirst(all.filter((run) => isRestorable(run) && run.clusterId === clusterId));
  const completeWhole = runs.filter((run) => isWhole(run) && run.items.every(({ error }) => error === ''));
  // A stack's runs end once a complete run of the cluster is much newer than all of them, and a second one confirms the date. Otherwise
  // every removed stack would keep some runs forever.
  const hasEnded = ([last]: readonly BackupRun[]): boolean => {
    if (last === undefined) return false;
    const later = completeWhole.filter((run) => orderOf(run) > orderOf(last)).map(({ startedAtMs }) => startedAtMs);
    // If all later runs have earlier dates, the clock was fast, and the time counts from the first of them.
    const sinceMs = later.every((atMs) => atMs < last.startedAtMs) ? (later.at(-1) ?? 0) : last.startedAtMs;
    return later.filter((atMs) => atMs - sinceMs >= deletedDataDays * dayMs).length >= 2;
  };
  return [...Map.groupBy(runs, ({ stack }) => stack)].flatMap(([stack, series]) =>
    stack !== undefined && hasEnded(series) ? series : expiredInSeries(series, retention),
  );
}

/** The expired runs among `runs`, which all have the same extent and are sorted newest first. */
function expiredInSeries(runs: readonly BackupRun[], retention: BackupRetention): BackupRun[] {
  const complete = runs.filter(({ items }) => items.every(({ error }) => error === ''));
  const kept = new Set([
    ...runs.slice(0, 1),
    ...complete.slice(0, 1),
    ...applyPolicy(runs, retention),
    ...lastGoodRuns(runs),
  ]);
  // Also apply the policy to each item separately, so that runs in which an item fails do not push out the runs that saved it.
  const history = runsByKey(runs, copiesOf);
  for (const key of runs[0]?.items.filter(({ skipped }) => skipped === '').flatMap(copiesOf) ?? [])
    for (const run of applyPolicy(history.get(key) ?? [], retention)) kept.add(run);
  // Keep a run for every image and project file that a kept run lists, because a run that failed to save one relies on another run that has
  // it.
  const holders = runsByKey(runs, ({ digests }) => digests);
  for (const run of kept) {
    for (const digest of run.items.flatMap(({ digests }) => digests)) {
      const [newest, ...older] = holders.get(digest) ?? [];
      if (newest !== undefined && !older.some((other) => kept.has(other))) kept.add(newest);
    }
  }
  return runs.filter((run) => !kept.has(run));
}

/**
 * For each item that a recent run lists, even as failed or skipped, returns the last run that saved the item. The last run that lists a
 * node always counts as recent, because the node may be lost. A volume that was deleted and created again counts as a new item.
 */
function lastGoodRuns(newest: readonly BackupRun[]): BackupRun[] {
  const recent = new Set([...Map.groupBy(newest, periods.daily).values()].slice(0, deletedDataDays).flat());
  const lastOfNode = new Map(newest.toReversed().flatMap((run) => run.items.map(({ nodeId }) => [nodeId, run])));
  // For each volume, the key and creation time of the instance that was saved last, which tell a recreated volume from its predecessor. A
  // failed item has no creation time, so it is attributed to that instance.
  const incarnations = new Map<string, string>();
  const lastGood = new Map<string | undefined, BackupRun>();
  const wanted = new Set<string | undefined>();
  for (const run of newest.toReversed()) {
    for (const item of run.items) {
      for (const [at, key] of copiesOf(item).entries()) {
        if (isSaved(item)) incarnations.set(key, `${key} ${item.sources[at]?.createdAt ?? ''}`);
        if (isSaved(item)) lastGood.set(incarnations.get(key), run);
        if (recent.has(run) || lastOfNode.get(item.nodeId) === run) wanted.add(incarnations.get(key));
      }
    }
  }
  return [...wanted].flatMap((incarnation) => lastGood.get(incarnation) ?? []);
}

/**
 * The keys of the data that an item protects. A dump gets keys of its own, and so a separate history, because it lacks the volume's other
 * files.
 */
function copiesOf({ kind, name, nodeId, sources }: BackupItem): string[] {
  if (kind === 'BACKUP_CONTENT') return [];
  return sources.length === 0 ? [name] : sources.map(({ source, slot }) => `${kind} ${source} ${slot ?? nodeId}`);
}

function runsByKey(runs: readonly BackupRun[], keysOf: (item: BackupItem) => string[]): Map<string, BackupRun[]> {
  const found = new Map<string, BackupRun[]>();
  for (const run of runs) {
    for (const key of new Set(run.items.filter(isSaved).flatMap(keysOf))) {
      if (found.get(key)?.push(run) === undefined) found.set(key, [run]);
    }
  }
  return found;
}

/** The runs that the policy keeps: the newest run of each retained period. As in restic, periods without a run do not count. */
function applyPolicy(newest: readonly BackupRun[], retention: BackupRetention): BackupRun[] {
  return (Object.keys(periods) as (keyof BackupRetention)[]).flatMap((name) =>
    [...Map.groupBy(newest, periods[name]).values()].slice(0, retention[name]).flatMap((runs) => runs.slice(0, 1)),
  );
}
