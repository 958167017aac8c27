import { isFinished, isWhole, newestFirst, type BackupRun } from '../../../proto/model/backups/backups.ts';
import type { Named, Problem } from '../api.ts';

export function isOfBackups({ kind }: Pick<Problem, 'kind'>): boolean {
  return kind === 'backup-failed';
}

/** Adds the services whose data the last backup failed to save to the entry about it, which names none, so that the map marks them. */
export function withFailedServices(problem: Problem, runs: readonly BackupRun[], services: readonly Named[]): Problem {
  if (!isOfBackups(problem)) return problem;
  const items = newestFirst(runs.filter(isWhole)).find(isFinished)?.items ?? [];
  const names = new Set(items.flatMap((item) => (item.error === '' ? [] : item.services)));
  const ids = services.filter(({ name }) => names.has(name)).map(({ id }) => id);
  return { ...problem, serviceIds: [...new Set([...problem.serviceIds, ...ids])] };
}
