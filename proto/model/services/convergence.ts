import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { compareErrors, describeCanary } from './canary.ts';
import {
  compareTaskStates,
  isFinal,
  isGlobal,
  isJob,
  isUpToDate,
  isWanted,
  optionsOf,
  type Service,
  type Task,
} from '../index.ts';
import { commandOf } from '../health/remedy.ts';
import { describeEvidence } from '../health/request-measures.ts';
import { presentFault } from '../health/slot-fault.ts';
import { awaitsOtherPort, portOfSpec } from '../routes/routes.ts';
import { stackLabel } from '../stacks/stack.ts';
import { awaitsHooks, hasFailedMigration } from './pre-start.ts';
import { awaitsRequests } from './release-watch.ts';
import { hasFailed, isActive, isFailingCheck, isFrozen, isUnplaced, slotOf } from './task-status.ts';
import { desiredCount } from './task-counts.ts';

/** How far a service has converged. */
export interface Progress {
  /** `done` means that all desired tasks are running and healthy. `failed` means that the service will not converge by itself. */
  readonly state: 'working' | 'done' | 'failed';
  readonly running: number;
  readonly wanted: number;
  /** The status of the task that is waiting or has failed. */
  readonly detail: string;
  /**
   * The number of tasks that are still running. It is set only if the tasks are meant to exit; `running` then counts the completed tasks.
   */
  readonly unfinished?: number;
  /** Why no task is expected to run. */
  readonly idle?: 'scheduled' | 'stopped';
  /** The number of tasks of an earlier spec that still run. */
  readonly outdated?: number;
  /**
   * True if the update was rolled back. `running` then counts the tasks of the previous version, and `outdated` those of the version that
   * failed.
   */
  readonly isBack?: boolean;
  /** True if some tasks are running but not healthy. `running` does not count them. */
  readonly hasUnhealthy?: boolean;
  /** The task whose log explains `detail`: the one that failed last, or the crashed task whose replacement is awaited. */
  readonly failedTask?: Task;
  /** True if `detail` describes a wait for an address, a port or a node. */
  readonly isUnplaced?: boolean;
  /** Describes the progress or the outcome of the update's canary release. */
  readonly canary?: string;
  /** Why an outdated task has not been replaced yet: it waits for a running job, or for its turn among the members of a group. */
  readonly waitsFor?: string | undefined;
  /** Why new tasks are awaited although they are running. For example, they fail their domain but may still be starting. */
  readonly startWait?: string;
}

/**
 * The state of its tasks in which a service counts as converged. `started`: the tasks are running. `healthy`: their health checks pass too.
 * `completed`: they have exited with code 0.
 */
export type Goal = 'started' | 'healthy' | 'completed';

/** What a wait does not count as a failure yet. */
interface Tolerance {
  /** Applies to a health check that has never passed. */
  readonly awaitsSlowStart?: boolean;
  /** Applies to failed tasks, as long as it holds for the latest one. */
  readonly isExcused?: (task: Task) => boolean;
}

/** How the message begins that explains why an update or a deploy waits for new tasks that fail their domain. */
export const startWaitPrefix = 'waiting in case the app is still starting: ';

const requestWait = 'comparing the requests with those of the previous version';

/** The number of failed tasks after which a slot counts as failed. `rejectionsMax` is the same limit for rejected tasks. */
const failuresMax = 3;
const rejectionsMax = 2;

/**
 * Judges how far a service has converged. This is a pure function. `before` is the service as the caller stored it: failures before that do
 * not count, and a different spec version means a rollback.
 */
export function judge(
  service: Service,
  tasks: readonly Task[],
  before: Service,
  until: Goal = 'healthy',
  { awaitsSlowStart = false, isExcused }: Tolerance = {},
): Progress {
  const { mode, replicas } = service.spec;
  // A scheduled or stopped service is done at once, because its schedule or `stack start` decides when it runs.
  if (service.waits || service.stopped)
    return { state: 'done', running: 0, wanted: replicas, detail: '', idle: service.stopped ? 'stopped' : 'scheduled' };
  const goal = isJob(mode) ? 'completed' : until;
  const own = tasks.filter((task) => task.serviceId === service.id);
  const live = own.filter(isActive);
  const current = live.filter((task) => isUpToDate(task, service) && !task.leaving && !task.restarts);
  // In a stack, a service without a health check may exit with code 0 and still count as up, because `docker compose up` also succeeds with
  // a one-shot service.
  const isOneShot = stackLabel in service.spec.labels && service.spec.task.container.healthCheck === undefined;
  const exited = isOneShot ? restartingAfterSuccess(service, own) : new Set();
  const good = goal === 'completed' ? [] : current.filter((task) => isGood(task, goal) || exited.has(slotOf(task)));
  const ended = completedTasks(service, own);
  const running = good.length + ended.length;
  const wanted = isGlobal(mode) ? Math.max(1, new Set(live.map(slotOf)).size + ended.length) : replicas;
  const failures = own.filter((task) => hasFailed(task) && task.version > before.version && isUpToDate(task, service));
  // A slot's failures are history once its present task works, or has a fault of its own.
  const faulty =
    failures.length === 0 ? [] : current.filter((task) => presentFault(task, { isJob: goal === 'completed' }));
  const recovered = new Set([...good, ...faulty].map(slotOf));
  const unresolved = failures.filter((task) => !recovered.has(slotOf(task)));
  const unhealthy =
    goal === 'healthy' ? current.filter((task) => isFailingCheck(task) && !hasOldPort(task, service)) : [];
  const isAllUp = live.length === current.length && running + unhealthy.length >= wanted;
  const hopeless = unhealthy.find(
    ({ status }) => status.checkFailure === 'CHECK_CANNOT_RUN' || (isAllUp && !awaitsSlowStart),
  );
  // After a rollback, the tasks that caused it are not up to date, so find them by the version of the spec that failed.
  const undone = isRolledBack(service, before.specVersion)
    ? own.filter((task) => hasFailed(task) && task.specVersion === before.specVersion)
    : [];
  const failedUpdate = updateFailure(service, before);
  const failedTask = latestOf(failedUpdate === undefined ? unresolved : failures) ?? latestOf(undone) ?? hopeless;
  // During an update of a service that has worked before, leave the verdict on an unhealthy task to the orchestrator. It is about to fail
  // the update and may stop the task, and its message says what happens next.
  const awaitsVerdict = service.update.state === 'UPDATING' && own.some(({ status }) => status.goodSinceMs !== 0);
  const failure =
    failedUpdate ??
    taskFailure(service, unresolved, isExcused) ??
    (hopeless === undefined || awaitsVerdict ? undefined : reasonOf(hopeless)) ??
    failedReload(current);
  const outdated = live.filter((task) => task.status.state === 'RUNNING' && !isUpToDate(task, service)).length;
  const hasUnhealthy = goal === 'healthy' && current.some((task) => isGood(task, 'started') && !task.status.healthy);
  const exits = (goal === 'completed' || (ended.length > 0 && good.length === 0)) && {
    unfinished: current.filter((task) => isGood(task, 'started')).length,
  };
  const counts = {
    running,
    wanted,
    ...exits,
    ...(outdated > 0 && { outdated }),
    ...(hasUnhealthy && { hasUnhealthy }),
  };
  const back = isRolledBack(service, before.specVersion) && { isBack: true };
  if (failure !== undefined) {
    const withFailed = { ...counts, wanted: Math.max(wanted, desiredCount(service, own)) };
    return { state: 'failed', ...withFailed, ...back, detail: failure, ...(failedTask && { failedTask }) };
  }
  const canary = service.specVersion === before.specVersion ? service.update.canary : undefined;
  const shown = { ...counts, ...(canary && { canary: describeCanary(canary) }) };
  if (canary?.state === 'CANARY_RUNNING' && canary.startedAtMs !== 0)
    return { state: 'working', ...shown, detail: compareErrors(canary.canary, canary.previous) };
  const settled = !['UPDATING', 'ROLLING_BACK'].includes(service.update.state);
  // Do not wait for the update to finish if the goal is `started`. An update waits for the health checks, but Compose's `service_started`
  // does not.
  const skipsUpdate = goal === 'started' && optionsOf(service).compose && good.some((task) => !task.status.healthy);
  const held = live.filter(({ waitsFor }) => waitsFor !== undefined);
  // A member of a clustered application whose replacement waits for another member counts as started. That other member may depend on this
  // service, and so may not be deployed yet.
  if (goal === 'started' && held.length > 0 && optionsOf(service).memberOf !== undefined)
    return { state: 'done', ...shown, detail: '' };
  const done =
    running >= wanted && (skipsUpdate || (settled && live.length === current.length && live.length <= wanted));
  if (done && service.unallocated !== undefined) {
    // A task that is still stopping may free the address.
    const isStopping = own.some((task) => !isWanted(task) && task.status.state === 'RUNNING');
    return { state: 'working', ...shown, detail: service.unallocated, isUnplaced: !isStopping };
  }
  if (done) return { state: 'done', ...shown, detail: '' };
  const due = current.filter(({ slot }) => !held.some((task) => task.slot === slot));
  const waiting = unhealthy[0] ?? due.find((task) => !isGood(task, goal) && !hasOldPort(task, service));
  const { update } = service;
  const isExplained = update.state === 'UPDATING' && update.canary === undefined && update.message !== '';
  const startWait = isExplained ? update.message : awaitsRequests(service) && requestWait;
  const starting = startWait !== false && { startWait };
  const working = { state: 'working', ...shown, ...starting, ...(held[0] && { waitsFor: held[0].waitsFor }) } as const;
  const doubt = update.state === 'UPDATING' ? update.doubt : undefined;
  if (waiting === undefined) return { ...working, detail: doubt === undefined ? '' : describeEvidence(doubt) };
  const crashed = crashBefore(waiting, own);
  const detail = crashed === undefined ? waitingFor(waiting) : `restarting after ${reasonOf(crashed)}`;
  const isStuck = isUnplaced(waiting) && !updatesOtherSlots(service, own);
  return { ...working, detail, isUnplaced: isStuck, ...(crashed && { failedTask: crashed }) };
}

/** Whether an update is at work on the slots that run, and the only tasks without a place are those of slots that have never had one. */
function updatesOtherSlots({ update }: Service, own: readonly Task[]): boolean {
  const placed = own.filter(({ status }) => compareTaskStates(status.state, 'ASSIGNED') >= 0);
  const slots = new Set(placed.map(slotOf));
  return (
    ['UPDATING', 'ROLLING_BACK'].includes(update.state) &&
    placed.some(isActive) &&
    !own.some((task) => isUnplaced(task) && task.status.blocked !== false && slots.has(slotOf(task)))
  );
}

/**
 * Whether a task fails only because of a port label that has since been corrected, and so is being replaced. The options are computed here
 * because clients get tasks without them.
 */
function hasOldPort(task: Task, service: Service): boolean {
  return awaitsOtherPort({ ...task, options: optionsOf(task) }, service);
}

function isReloading({ reload, status }: Task): boolean {
  return reload?.sequence !== status.reload?.sequence;
}

function failedReload(tasks: readonly Task[]): string | undefined {
  const failed = tasks.find((task) => !isReloading(task) && Boolean(task.status.reload?.error));
  return failed && `reload failed: ${failed.status.reload?.error}`;
}

function isGood(task: Task, goal: Goal): boolean {
  const { status } = task;
  if (isReloading(task)) return false;
  if (status.state === 'STARTING') return goal === 'started' && status.pid !== 0;
  return status.state === 'RUNNING' && (status.healthy || goal === 'started');
}

/** The task of each slot that finished last. */
function lastFinished(own: readonly Task[]): Task[] {
  const finished = own.filter(({ status }) => isFinal(status.state)).toSorted((a, b) => a.status.atMs - b.status.atMs);
  return [...new Map(finished.map((task) => [slotOf(task), task])).values()];
}

/** The slots whose last task exited with code 0 and whose next task is not up yet. */
export function restartingAfterSuccess(service: Service, own: readonly Task[]): ReadonlySet<string | number> {
  if (isJob(service.spec.mode) || service.spec.task.restart.condition !== 'RESTART_ANY') return new Set();
  const exited = lastFinished(own).filter((task) => task.status.state === 'COMPLETE' && isUpToDate(task, service));
  const up = own.filter((task) => isGood(task, 'healthy'));
  return new Set(exited.map(slotOf)).difference(new Set(up.map(slotOf)));
}

/** Whether no task of the service runs or is about to, and the last task of some slot failed. */
export function hasStoppedByFailure(own: readonly Task[]): boolean {
  const failed = new Set(lastFinished(own).filter(hasFailed).map(slotOf));
  // A replica that waits for the hooks of a failed one is not about to run.
  return failed.size > 0 && own.filter(isActive).every((task) => awaitsHooks(task) && !failed.has(slotOf(task)));
}

/** The completed tasks of a service whose tasks are meant to exit. */
export function completedTasks(service: Service, own: readonly Task[]): readonly Task[] {
  const ended = own.filter((task) => task.status.state === 'COMPLETE');
  // Count only the current spec version, because each version runs a job again, even if its task spec is unchanged.
  if (isJob(service.spec.mode)) return ended.filter((task) => task.specVersion === service.specVersion);
  if (service.spec.task.restart.condition === 'RESTART_ANY') return [];
  // Count only the newest task of each slot, whatever its spec. An earlier run of a restored spec does not count, because the orchestrator
  // runs that spec again.
  const runs = own.filter(({ desiredState }) => desiredState !== 'REMOVE');
  const newest = new Map(runs.toSorted((a, b) => a.createdAtMs - b.createdAtMs).map((task) => [slotOf(task), task]));
  return ended.filter((task) => newest.get(slotOf(task)) === task && isWanted(task) && isUpToDate(task, service));
}

/** Whether the spec that had `specVersion` has been rolled back, or is being rolled back, to the previous spec. */
export function isRolledBack(service: Service, specVersion: number): boolean {
  return service.specVersion !== specVersion && ['ROLLING_BACK', 'ROLLBACK_COMPLETED'].includes(service.update.state);
}

function updateFailure(service: Service, before: Service): string | undefined {
  const { update, specVersion } = service;
  if (update.specVersion === specVersion && ['UPDATE_PAUSED', 'ROLLBACK_PAUSED'].includes(update.state)) {
    return update.message;
  }
  // Prefer the stored failure once the rollback has completed and overwritten the update's message. If the old tasks still run, as after a
  // canary, that happens at once.
  const reason =
    update.canary?.state === 'CANARY_FAILED'
      ? (update.failure ?? describeCanary(update.canary))
      : update.state === 'ROLLBACK_COMPLETED'
        ? (update.failure ?? update.message)
        : update.message;
  return isRolledBack(service, before.specVersion) ? `the update failed and was rolled back (${reason})` : undefined;
}

function latestOf(tasks: readonly Task[]): Task | undefined {
  return tasks.toSorted((a, b) => b.status.atMs - a.status.atMs)[0];
}

function taskFailure(
  service: Service,
  failures: readonly Task[],
  isExcused: Tolerance['isExcused'],
): string | undefined {
  const latest = latestOf(failures);
  if (latest === undefined || isExcused?.(latest) === true) return undefined;
  if (hasFailedMigration(latest)) return reasonOf(latest);
  const inSlot = failures.filter((task) => slotOf(task) === slotOf(latest)).length;
  const { condition, maxAttempts } = service.spec.task.restart;
  const failuresAllowed = latest.status.state === 'REJECTED' ? rejectionsMax : failuresMax;
  const attempts = condition === 'RESTART_NONE' ? 1 : maxAttempts === 0 ? failuresAllowed : maxAttempts + 1;
  return inSlot >= Math.min(failuresAllowed, attempts) ? reasonOf(latest) : undefined;
}

/** Describes a task's failure, as in `task shop_web.1 (abc) failed: exited with code 1`. */
export function reasonOf(task: Task): string {
  const { id, serviceName, slot, status } = task;
  const why = status.error === '' ? status.message : status.error;
  const exit =
    status.exitCode === undefined || why.includes(String(status.exitCode)) ? '' : ` (exit code ${status.exitCode})`;
  const name = slot === 0 ? serviceName : `${serviceName}.${slot}`;
  const pause = describePause(task);
  if (pause !== undefined) return `task ${name} (${id.slice(0, 12)}) is not ready: ${pause}`;
  const state = status.state === 'RUNNING' ? 'keeps running' : status.state.toLowerCase();
  return `task ${name} (${id.slice(0, 12)}) ${state}: ${why === '' ? 'no reason given' : why}${exit}`;
}

/** Says that a task's container is paused or held, and how to end that. Undefined for any other task. */
function describePause(task: Task): string | undefined {
  const fault = presentFault(task);
  return fault?.resume && `${fault.cause}; to resume it, run \`${commandOf(fault.resume)}\``;
}

/** The failed task that a replacement follows, while the replacement has not started and its own state says nothing about the cause. */
function crashBefore(waiting: Task, own: readonly Task[]): Task | undefined {
  const isRestart = waiting.crashes !== undefined && compareTaskStates(waiting.status.state, 'STARTING') < 0;
  if (!isRestart || isUnplaced(waiting) || presentFault(waiting) !== undefined) return undefined;
  return latestOf(own.filter((task) => hasFailed(task) && slotOf(task) === slotOf(waiting)));
}

function waitingFor(waiting: Task): string {
  if (isFrozen(waiting)) return reasonOf(waiting);
  const { state, message, error } = waiting.status;
  if (state === 'TASK_READY' && error === '') return 'waiting to start';
  if (state === 'RUNNING' && isReloading(waiting)) return 'reloading';
  const label = state === 'RUNNING' ? 'waiting until healthy' : state.toLowerCase().replace('task_', '');
  const why = error === '' ? message : error;
  return why === '' || why === label ? label : `${label}: ${why}`;
}

/** Formats a service's progress as one line, such as `shop_web: 1/2 running`. */
export function progressLine({ name }: ServiceSpec, progress: Progress): string {
  const { outdated, isBack, idle } = progress;
  const remark = progress.canary ?? progress.waitsFor ?? progress.startWait;
  const previous = outdated === undefined ? '' : `, and ${outdated} of the ${isBack ? 'failed' : 'previous'} version`;
  return `${name}: ${idle ?? countsOf(progress)}${previous}${remark ? `; ${remark}` : ''}`;
}

function countsOf({ running, wanted, unfinished }: Progress): string {
  if (unfinished === undefined || running === 0) return `${unfinished ?? running}/${wanted} running`;
  return `${unfinished === 0 ? '' : `${unfinished}/${wanted} running, `}${running}/${wanted} completed`;
}

/** Describes why a service has not converged. */
export function progressProblem(
  { name }: ServiceSpec,
  { running, wanted, outdated, hasUnhealthy, unfinished, detail, isBack, waitsFor, startWait }: Progress,
): string {
  const [state, on] = hasUnhealthy ? ['healthy', 'on '] : [unfinished === undefined ? 'running' : 'completed', ''];
  const reason = detail || waitsFor || startWait;
  const why = reason ? `; ${reason}` : '';
  if (isBack) return `${name} has ${running} of ${wanted} tasks ${state} ${on}the previous version${why}`;
  const previous = outdated === undefined ? '' : ` ${on}the new version, and ${outdated} ${on}the previous one`;
  return `${name} has ${running} of ${wanted} tasks ${state}${previous}${why}`;
}

/**
 * A warning about a failing health check, or a paused or held container, which tells the user early why a wait may last until its timeout.
 * The text stays the same while the check's output changes. It does not say what becomes of the task, because a log keeps it after a
 * rollback has stopped the task.
 */
export function healthWarning(service: Service, own: readonly Task[]): string | undefined {
  const isWaitedFor = (task: Task): boolean =>
    isActive(task) &&
    task.status.checkFailure === 'CHECK_FAILS' &&
    isUpToDate(task, service) &&
    !hasOldPort(task, service);
  const frozen = own.find((task) => isActive(task) && isFrozen(task) && isUpToDate(task, service));
  if (frozen !== undefined) return reasonOf(frozen);
  if (!own.some(isWaitedFor)) return undefined;
  const { name } = service.spec;
  const port = portOfSpec(service.spec);
  const unbound = port === undefined ? '' : `does not listen on port ${port} or `;
  return `${name} ${unbound}fails its health check; it may only be slow to start; see \`tsctl service ps ${name}\``;
}

/** The warning with which the service's update has completed, unless that was before `sinceMs`. */
export function updateWarning({ spec, update }: Service, sinceMs: number): string | undefined {
  const isOwn = update.state === 'UPDATE_COMPLETED' && update.completedAtMs >= sinceMs;
  return isOwn && update.warning !== undefined ? `${spec.name}: ${update.warning}` : undefined;
}

/** A warning for a service that exits with code 0 and is started again, which is rarely intended. */
export function restartWarning(service: Service, own: readonly Task[]): string | undefined {
  if (restartingAfterSuccess(service, own).size === 0) return undefined;
  const remedy =
    stackLabel in service.spec.labels
      ? 'set restart: "no" or restart: on-failure'
      : 'use --restart-condition on-failure';
  return `${service.spec.name} exited with code 0 and will be restarted; to run it once, ${remedy}`;
}
