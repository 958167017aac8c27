/** Chooses the requests that stand for a new release, and those that the previous one got at the same time. */
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import type { Task } from '../../../proto/model/index.ts';
import { countOfTasks, type Report } from '../../routes/index.ts';
import type { IsDirty } from '../updates/dirty.ts';
import type { Period } from './comparison.ts';

export interface Releases {
  readonly baseline: ReleaseBaseline;
  readonly update: UpdateStatus;
  readonly tasks: readonly Task[];
  readonly isDirty: IsDirty;
  /** When a new task's warm-up ends, which is the time that it is allowed for its start. */
  readonly startEndOf: (task: Task) => number;
}

/**
 * An app may answer badly while it warms up, so the requests since the update began are tested over three overlapping periods:
 *
 *     first new task serves      its warm-up ends (90 s by default)               now
 *     |------------------------------------ whole ----------------------------------|
 *                                |------------------- afterWarmUp ------------------|
 *                                           |------------- secondHalf --------------|
 *
 * A release fails only if `whole` and `afterWarmUp` both fail. It passes if `whole` or `secondHalf` passes.
 */
export interface Periods {
  /** Has the most requests, and so gives the earliest verdict. */
  readonly whole: Period;
  /** Keeps a bad warm-up from failing a release. It is empty at first, and begins for each task at the end of its own warm-up. */
  readonly afterWarmUp: Period;
  /** Ends the wait soon after a short, bad warm-up, whose errors stay in `whole` for good. */
  readonly secondHalf: Period;
}

export function periodsOf(reports: readonly Report[], middleMs: number, releases: Releases): Periods {
  const { update, tasks, isDirty, startEndOf } = releases;
  // The first report about a task that is older than the update has requests from before the update.
  const older = new Set(tasks.flatMap(({ id, status }) => (status.goodSinceMs < update.startedAtMs ? id : [])));
  const count = (some: readonly Task[], sinceMsOf: (task: Task) => number): Period['next'] => {
    const sinceMs = new Map(some.map((task) => [task.id, sinceMsOf(task)]));
    return countOfTasks(
      reports,
      (id, atMs, fromMs) => atMs >= (sinceMs.get(id) ?? Infinity) && (fromMs >= update.startedAtMs || !older.has(id)),
    );
  };
  const next = tasks.filter((task) => !isDirty(task) && task.status.goodSinceMs > 0);
  const old = tasks.filter((task) => isDirty(task) && !isOfFailedRelease(task, releases));
  // Once the old tasks are gone, their last requests stand for what they would do now.
  const lastOldMs = reports.findLast((report) => old.some(({ id }) => report.tasks[id]?.requests))?.atMs ?? Infinity;
  const since = (sinceMsOf: (task: Task) => number): Period => {
    const firstMs = next.reduce((first, task) => Math.min(first, sinceMsOf(task)), lastOldMs);
    return { next: count(next, sinceMsOf), old: count(old, () => firstMs) };
  };
  return {
    whole: since(() => 0),
    afterWarmUp: since((task) => startEndOf(task) + reportPeriodMs),
    secondHalf: since(() => middleMs),
  };
}

/** Whether a task is of a release that has failed since the baseline was taken. It belongs to neither side of the comparison. */
export function isOfFailedRelease(task: Task, { baseline, isDirty }: Releases): boolean {
  return isDirty(task) && task.specVersion >= baseline.specVersion;
}
