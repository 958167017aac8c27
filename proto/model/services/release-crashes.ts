/**
 * Decides what a crash says about a release. The orchestrator, deployments and the waits of `tsctl` share these pure functions. A crash of
 * a task that had finished starting fails its update. Any other crash may be part of the start, as when the app's database is not up yet,
 * and holds the release until the task's replacement has clearly outlived it.
 */
import type { FaultKind } from '../health/faults/fault.ts';
import { taskFaultOf } from '../health/recorded-faults.ts';
import { isJob, isUpToDate, isWanted, optionsOf, type Deployment, type Service, type Task } from '../index.ts';
import { isRollback } from '../stacks/deployment.ts';
import { reasonOf } from './convergence.ts';
import { stableRunMs } from './crash-loop.ts';
import { monitorOf } from './monitor-period.ts';
import { hasFailedMigration } from './pre-start.ts';
import { isActive, isServing, slotOf } from './task-status.ts';

/** How long a task may take to start, if neither a health check nor a domain's port shows that it is ready. */
const startMsMax = 60_000;
/** How many times as long as a crashed task its replacement must run. */
const outliveFactor = 2;
/** How long after a release a fault is blamed on it. A later fault likely has another cause. */
const blameMs = 300_000;

const ofHost: ReadonlySet<FaultKind | undefined> = new Set(['host-went-down', 'host-shut-down', 'fenced']);

/** Whether a task has failed while it was meant to run, and not because of its host. */
export function hasCrashed(task: Task): boolean {
  return task.status.state === 'FAILED' && isWanted(task) && !ofHost.has(taskFaultOf(task.status)?.kind);
}

/**
 * Until when a crash fails nothing in a deployment. A rollback restores what has worked, so an early crash likely means that another
 * service is still starting, as when a database recovers.
 */
export function retriesUntilMsOf(deployment: Deployment | undefined): number {
  return deployment !== undefined && isRollback(deployment) ? deployment.stepStartedAtMs + startMsMax : 0;
}

/** Whether a task has crashed before `untilMs`, and its restart policy tries again. */
export function isRetried(task: Task, { spec }: Service, untilMs: number): boolean {
  const { condition, maxAttempts } = spec.task.restart;
  const hasAttempts = condition !== 'RESTART_NONE' && (maxAttempts === 0 || task.attemptsAtMs.length < maxAttempts);
  return (
    task.status.atMs < untilMs && hasCrashed(task) && hasAttempts && !isJob(spec.mode) && !hasFailedMigration(task)
  );
}

/** How long an ended task ran after it became healthy. */
function runMsOf({ status }: Task): number {
  return status.goodSinceMs === 0 ? 0 : status.atMs - status.goodSinceMs;
}

/** Whether a task that the service's last update created has crashed after it had finished starting. */
export function crashedInService(task: Task, { spec, update }: Service): boolean {
  const isOfUpdate = task.createdAtMs >= update.startedAtMs && task.createdAtMs <= (update.completedAtMs || Infinity);
  if (update.state === 'UPDATE_NONE' || !isOfUpdate || !hasCrashed(task)) return false;
  const [test = 'NONE'] = spec.task.container.healthCheck?.test ?? [];
  if (test !== 'NONE' || optionsOf(spec).domain !== undefined) return runMsOf(task) >= monitorOf(spec.update);
  // A task that is meant to exit, such as a migration, may fail late and succeed on its next attempt.
  return spec.task.restart.condition === 'RESTART_ANY' && runMsOf(task) >= startMsMax;
}

/** A crash that keeps a command from reporting success. */
export interface CrashHold {
  readonly task: Task;
  /** Whether the crash fails the release. */
  readonly isFatal: boolean;
  /** When the task's replacement will have outlived it. Infinity if the crash is fatal, or the replacement is not ready. */
  readonly untilMs: number;
  readonly detail: string;
}

/** The crash that holds a command for the longest time, if any. `sinceMs` is when the command began. */
export function crashHold(
  service: Service,
  tasks: readonly Task[],
  sinceMs: number,
  retriesUntilMs = 0,
): CrashHold | undefined {
  const { spec, update } = service;
  if (isJob(spec.mode) || !tasks.some(hasCrashed)) return undefined;
  const current = tasks.filter((task) => isUpToDate(task, service));
  const slots = [...Map.groupBy(current, slotOf).values()];
  const fatal = current.filter(
    (task) =>
      task.createdAtMs >= sinceMs && crashedInService(task, service) && !isRetried(task, service, retriesUntilMs),
  );
  const policy = update.state === 'ROLLBACK_COMPLETED' ? (spec.rollback ?? spec.update) : spec.update;
  const isTolerated =
    policy.failureAction === 'FAILURE_CONTINUE' ||
    new Set(fatal.map(slotOf)).size <= policy.maxFailureRatio * slots.length;
  // Until the update has completed, the orchestrator gives the verdict, and its message says what happens next.
  const [task] = update.state.endsWith('_COMPLETED') && !isTolerated ? fatal : [];
  if (task !== undefined) return { task, isFatal: true, untilMs: Infinity, detail: describeCrash(task) };
  return slots.flatMap((slot) => holdsOf(slot, sinceMs)).toSorted((a, b) => b.untilMs - a.untilMs)[0];
}

function holdsOf(slot: readonly Task[], sinceMs: number): CrashHold[] {
  const successor = slot.find(isServing) ?? slot.find(isActive);
  // A program that exits with code 0 may never run for longer.
  if (successor === undefined || slot.some(({ status }) => status.state === 'COMPLETE')) return [];
  // A series of crashes that began before the command counts too, so that repeating a failed command does not pass between two of them.
  const counts = (task: Task): boolean =>
    task.createdAtMs >= sinceMs || (successor.crashes !== undefined && runMsOf(task) < stableRunMs);
  return slot
    .filter((task) => hasCrashed(task) && runMsOf(task) > 0 && counts(task))
    .map((task) => {
      const watchMs = outliveFactor * runMsOf(task);
      const untilMs = isServing(successor) ? successor.status.goodSinceMs + watchMs : Infinity;
      const detail = `${describeCrash(task)}; its replacement must run for ${Math.ceil(watchMs / 1000)}s`;
      return { task, isFatal: false, untilMs, detail };
    });
}

function describeCrash(task: Task): string {
  return `${Math.round(runMsOf(task) / 1000)}s after it was ready, ${reasonOf(task)}`;
}

function releasedAtMsOf({ update, createdAtMs }: Service): number {
  return update.completedAtMs || createdAtMs;
}

/** Whether a fault that began at a time is early enough to be blamed on the service's release. */
export function isSoonAfterRelease(service: Service, atMs: number): boolean {
  return atMs - releasedAtMsOf(service) <= blameMs;
}

/** Whether a service has crashed soon after its release, and none of its tasks has clearly outlived those that crashed. */
export function crashesSinceRelease(service: Service, tasks: readonly Task[], nowMs: number): boolean {
  if (isJob(service.spec.mode) || !tasks.some(hasCrashed)) return false;
  const current = tasks.filter((task) => isUpToDate(task, service));
  const crashed = current.filter((task) => hasCrashed(task) && task.status.atMs >= releasedAtMsOf(service));
  const longestMs = crashed.reduce((most, task) => Math.max(most, runMsOf(task)), 0);
  const hasOutlived = (task: Task): boolean =>
    task.status.state === 'COMPLETE' ||
    (isServing(task) && nowMs - task.status.goodSinceMs >= outliveFactor * longestMs);
  // One crash after a long run is not a crash loop.
  const isSeries = crashed.length > 1 || longestMs < startMsMax;
  return (
    isSeries && crashed.some(({ status }) => isSoonAfterRelease(service, status.atMs)) && !current.some(hasOutlived)
  );
}
