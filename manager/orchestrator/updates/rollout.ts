import type { RequestEvidence } from '../../../proto/gen/tallship/v1/RequestEvidence.ts';
import type { UpdatePolicy } from '../../../proto/gen/tallship/v1/UpdatePolicy.ts';
import type { UpdateState } from '../../../proto/gen/tallship/v1/UpdateState.ts';
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import { releaseFault, taskFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import {
  isEqual,
  isFinal,
  isUpToDate,
  isWanted,
  optionsOf,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { startWaitPrefix } from '../../../proto/model/services/convergence.ts';
import { monitorOf } from '../../../proto/model/services/monitor-period.ts';
import { awaitsRequests } from '../../../proto/model/services/release-watch.ts';
import { blocksSpec } from '../../../proto/model/services/pre-start.ts';
import { crashedInService, isRetried } from '../../../proto/model/services/release-crashes.ts';
import { failingSinceMs, isFailingCheck, isFrozen } from '../../../proto/model/services/task-status.ts';
import { isPaused } from '../../../proto/model/services/update-state.ts';
import type { Plan } from '../action.ts';
import type { IsDirty } from './dirty.ts';
import { recoveredUpdate } from './recovery.ts';
import { restartTime } from '../restart.ts';
import { isGood, isUp, type FindNode, type Slot } from '../slot.ts';
import { lacksRoom } from './unplaced-slots.ts';

/** How long a new task may stay unhealthy while a deployment waits for it, unless `monitor` is longer. */
export const slowStartMs = 60_000;

/**
 * Checks whether the proxies see a new task failing, and returns undefined if they do not. `cause` is absent while the proxies are still
 * probing the task. `isFinal` is true once the task's time to start has run out.
 */
export interface RegressionCheck {
  (task: Task): Regression | undefined;
  /** A finding that fails no task, but that the user should see if the update completes. */
  readonly warning?: string | undefined;
  /** Describes the requests that still looked worse when the time to watch them was up. */
  readonly doubt?: string | undefined;
}

interface Regression {
  readonly cause?: string;
  /** Whether `cause` is what the proxies' probes have found, and not what visitors got. */
  readonly isOfProbe?: boolean;
  /** Why the update waits, if the reason is not that the task may still be starting. */
  readonly reason?: string;
  /** The requests that raise a doubt. */
  readonly doubt?: RequestEvidence | undefined;
  /** Whether the update waits only for more requests, and those so far raise no doubt. */
  readonly awaitsRequests?: boolean;
  readonly isFinal: boolean;
}

/** What a rolling update currently allows the orchestrator to do. */
export interface Rollout {
  /** The number of slots with an old spec that may be replaced now. */
  readonly allowance: number;
  /** If true, an old task that ends is restarted with its old spec. */
  readonly keepsOldSpec: boolean;
  readonly startFirst: boolean;
  /**
   * True while no task of the new spec has passed its monitor period. Until one has, the update does not proceed beyond its first batch.
   */
  readonly isOnTrial?: boolean;
  /**
   * A task of the previous release that serves visitors, while the proxies have yet to accept a new task. Until then, the slots that the
   * update adds count against `allowance` too, or they would bring the new release most of the visitors.
   */
  readonly incumbent?: Task | undefined;
  /** The slots that the update does not wait for; see `lacksRoom`. They get the new spec outside of `allowance`. */
  readonly unplaced?: ReadonlySet<Slot>;
}

interface Attempt {
  readonly slot: Slot;
  /** The slot's first task with the new spec since its last task with an old spec. Undefined while the slot waits for its turn. */
  readonly first: Task | undefined;
  readonly failure: Task | undefined;
  /** Whether a new task has crashed without failing the update. */
  readonly hasExcusedCrash: boolean;
}

interface Timing {
  readonly policy: UpdatePolicy;
  readonly nowMs: number;
  readonly plan: Plan;
  /**
   * Returns the time since which a running task has been as healthy as the update expects it to become, or undefined while the update is
   * waiting for the task.
   */
  readonly upSince: (task: Task) => number | undefined;
}

/**
 * Derives the progress of an update from the tasks alone, so that a new leader can resume it. Adds status changes to the plan.
 */
export function assessRollout(
  service: Service,
  slots: readonly Slot[],
  findNode: FindNode,
  isDirty: IsDirty,
  nowMs: number,
  plan: Plan,
  regression: RegressionCheck,
  { isDeploying = false, retriesUntilMs = 0 }: { readonly isDeploying?: boolean; readonly retriesUntilMs?: number },
  restartsOld: (paused: UpdateStatus) => boolean = () => false,
): Rollout {
  const update = currentUpdate(service, slots, isDirty, nowMs);
  const policy = policyOf(service, update.state);
  const base = { startFirst: startsFirst(service, policy), keepsOldSpec: isPaused(update.state) };
  const report = (next: UpdateStatus): void => {
    if (next !== service.update) plan.add({ type: 'progress', update: next });
  };
  if (!isActive(update.state)) {
    report((update === service.update ? recoveredUpdate(service, slots, isDirty, nowMs, plan) : undefined) ?? update);
    // If a slot still runs an old task after the update has completed, that task keeps serving while the restart policy retries its
    // replacement.
    const retries = !isPaused(update.state) && slots.some((slot) => needsUpdate(slot, isDirty));
    return { ...base, allowance: retries ? retryAllowance(slots, policy, base.startFirst, isDirty) : 0 };
  }
  // A failing health check counts against the update only if some task has ever been healthy. A check that has never passed says nothing
  // about the new version, and must not block every update.
  const wasHealthy = slots.some(({ tasks }) => tasks.some((task) => task.status.goodSinceMs !== 0));
  const graceMs =
    isDeploying && policy.failureAction !== 'FAILURE_ROLLBACK' ? Math.max(slowStartMs, monitorOf(policy)) : 0;
  // A pause says nothing about the new version, so the update waits for its end.
  const graceMsOf = (task: Task): number => (isFrozen(task) ? Math.max(slowStartMs, graceMs) : graceMs);
  const failsUpdate = (task: Task): boolean =>
    failedEarly(task, policy) ||
    crashedInService(task, { ...service, update }) ||
    regression(task)?.isFinal === true ||
    (wasHealthy &&
      isFailingCheck(task) &&
      isWanted(task) &&
      (task.status.checkFailure === 'CHECK_CANNOT_RUN' || plan.isDue(failingSinceMs(task) + graceMsOf(task), nowMs)));
  const upSince = (task: Task): number | undefined => {
    if (regression(task)?.isFinal === false) return undefined;
    if (isGood(task)) return task.status.goodSinceMs;
    return isFailingCheck(task) && (!wasHealthy || failsUpdate(task)) ? task.status.atMs : undefined;
  };
  const timing = { policy, nowMs, plan, upSince };
  // Once the time for retries is over, a crash stays excused only while a later task of its slot has been started.
  const isExcused = (task: Task, { runners }: Slot): boolean =>
    isRetried(task, service, retriesUntilMs) &&
    (runners.some((one) => one.desiredState === 'RUNNING' && !isDirty(one)) || !plan.isDue(retriesUntilMs, nowMs));
  const attempts = slots.map((slot) => attemptOf(slot, update, { failsUpdate, isExcused }, isDirty));
  const unplaced = new Set(slots.filter((slot) => lacksRoom(slot, update, findNode)));
  const failures = attempts.filter((attempt) => attempt.failure !== undefined);
  const isOverLimit =
    failures.length > policy.maxFailureRatio * (slots.length - unplaced.size) &&
    policy.failureAction !== 'FAILURE_CONTINUE';
  // No policy tolerates a failed migration, because no replica can start without it.
  if (isOverLimit || failures.some(({ failure }) => failure !== undefined && blocksSpec(failure, service))) {
    const pauses = update.state === 'UPDATING' && policy.failureAction !== 'FAILURE_ROLLBACK';
    const sequel =
      pauses && restartsOld({ ...update, state: 'UPDATE_PAUSED' })
        ? '; the failed replicas use the previous version until the next update or rollback'
        : '';
    const detail = describeFailures(failures, slots.length, regression) + sequel;
    const fault = faultOfUpdate(detail, failures[0]?.failure, regression);
    return fail(service, withoutRequestWait(update), policy, fault, plan);
  }
  // An update stays in its first batch (on trial) until a new task has shown that the spec works. A rollback needs no trial, because it
  // restores a spec that has worked.
  const isOnTrial =
    update.state === 'UPDATING' &&
    !slots.some((slot) =>
      newTasksOf(slot, isDirty).some(
        (task) => (!wasHealthy || !isFailingCheck(task)) && provesSpec(task, service, timing),
      ),
    );
  const awaited = attempts.filter(({ slot }) => !unplaced.has(slot));
  const busy = awaited.filter(
    (attempt) =>
      (isOnTrial && isMonitored(attempt, service, isDirty)) ||
      isBusy(attempt, timing) ||
      isRetrying(attempt, isDirty, timing),
  );
  const isDone = (attempt: Attempt): boolean =>
    isTolerated(attempt, policy, isDirty) ||
    (!needsUpdate(attempt.slot, isDirty) &&
      !isRetrying(attempt, isDirty, timing) &&
      isSettled(attempt.slot, currentTask(attempt.slot, isDirty), timing));
  // Only slots that run can show that the spec works.
  const excusesUnplaced = awaited.length > 0 && !unplaced.values().some((slot) => needsUpdate(slot, isDirty));
  if ((excusesUnplaced ? awaited : attempts).every(isDone)) {
    const { warning } = regression;
    const completed = complete(
      update,
      nowMs,
      caveatOf(service, slots, failures, regression) || describeUnplaced(unplaced.size, slots.length),
    );
    report({ ...completed, ...(warning !== undefined && { warning }) });
    return { ...base, allowance: 0 };
  }
  report(withStartWait(withRequestWait(update, slots, regression), slots, regression));
  const allowance = policy.parallelism === 0 ? Infinity : policy.parallelism - busy.length;
  const serving = service.baseline === undefined ? [] : slots.flatMap(({ runners }) => runners.filter(isGood));
  const isAccepted = (task: Task): boolean =>
    !isDirty(task) && regression(task) === undefined && provesSpec(task, service, timing);
  const incumbent = update.state === 'UPDATING' && !serving.some(isAccepted) ? serving.find(isDirty) : undefined;
  return { ...base, isOnTrial, incumbent, unplaced, allowance: Math.max(0, allowance) };
}

/** Whether an update waits for a verdict on the responses of running tasks. The regression check limits that wait. */
export function isWatchingRequests(service: Service): boolean {
  const { state, canary, message } = service.update;
  return awaitsRequests(service) || (state === 'UPDATING' && canary === undefined && message !== '');
}

/** Records whether the update waits for requests: with the counts that raise a doubt, or else without letting timeouts run. */
function withRequestWait(update: UpdateStatus, slots: readonly Slot[], regression: RegressionCheck): UpdateStatus {
  const found = slots.flatMap(({ runners }) => runners.map(regression));
  const [awaits, doubt] = [found.some((one) => one?.awaitsRequests), found.find((one) => one?.doubt)?.doubt];
  const next = { ...withoutRequestWait(update), ...(awaits && { awaitsRequests: true }), ...(doubt && { doubt }) };
  return isEqual(next, update) ? update : next;
}

function withoutRequestWait({ awaitsRequests: _awaits, doubt: _doubt, ...update }: UpdateStatus): UpdateStatus {
  return update;
}

/** Says in the update's message why the update waits for a running task, and clears that message once the reason is gone. */
function withStartWait(update: UpdateStatus, slots: readonly Slot[], regression: RegressionCheck): UpdateStatus {
  // Only a canary gives a running update any other message.
  if (update.state !== 'UPDATING' || update.canary !== undefined) return update;
  const found = slots.flatMap(({ runners }) => runners.map(regression));
  const cause = found.find((one) => one?.isFinal === false && one.cause !== undefined)?.cause;
  const message = cause === undefined ? (found.find((one) => one?.reason)?.reason ?? '') : startWaitPrefix + cause;
  return message === update.message ? update : { ...update, message };
}

/**
 * Returns how many slots may retry a failed replacement after the update has completed. Stop-first retries count against `parallelism`,
 * because each one that succeeds takes a replica out of service.
 */
function retryAllowance(slots: readonly Slot[], policy: UpdatePolicy, startFirst: boolean, isDirty: IsDirty): number {
  if (startFirst || policy.parallelism === 0) return Infinity;
  const starting = slots.filter(({ runners }) => runners.some((task) => !isDirty(task) && !isGood(task)));
  return policy.parallelism - starting.length;
}

/** Whether a task proves that the new spec works: it has outlasted the monitor period, or has run to completion as intended. */
function provesSpec(task: Task, { spec }: Service, { nowMs, plan, upSince }: Timing): boolean {
  const { state, goodSinceMs, atMs } = task.status;
  if (state === 'COMPLETE' && spec.task.restart.condition !== 'RESTART_ANY') return true;
  const provenAtMs = (upSince(task) ?? goodSinceMs) + monitorOf(spec.update);
  if (isUp(task)) return plan.isDue(provenAtMs, nowMs);
  return isFinal(state) && goodSinceMs !== 0 && atMs >= provenAtMs;
}

/**
 * Whether a slot's new task may still prove that the new spec works. This includes a slot whose task exited early with code 0 and is about
 * to be restarted.
 */
function isMonitored({ slot, first, failure }: Attempt, { spec }: Service, isDirty: IsDirty): boolean {
  if (first === undefined || failure !== undefined) return false;
  if (slot.runners.length > 0) return slot.runners.some((task) => !isDirty(task));
  return restartTime(slot, spec.task.restart, 0) !== undefined;
}

/**
 * Returns the task that a slot should end up with, preferring an up-to-date task. After a rollback, that may be an older task that is still
 * serving.
 */
export function currentTask(slot: Slot, isDirty: IsDirty): Task | undefined {
  return slot.runners.find((task) => !isDirty(task)) ?? slot.runners[0];
}

/**
 * Whether a slot's task has an outdated spec. A task that was removed by scaling down does not count, although it may still be stopping
 * when its slot is filled again.
 */
function needsUpdate(slot: Slot, isDirty: IsDirty): boolean {
  const basis = currentTask(slot, isDirty) ?? slot.tasks[0];
  return basis !== undefined && basis.desiredState !== 'REMOVE' && isDirty(basis);
}

/** Whether a slot's old task still runs after a replacement has exited by itself. */
function hasFailedSuccessor({ runners, ended }: Slot, isDirty: IsDirty): boolean {
  const old = runners.find(isDirty);
  return (
    old !== undefined && ended.some((task) => isWanted(task) && !isDirty(task) && task.createdAtMs > old.createdAtMs)
  );
}

/** Whether the slot has been updated and has failed, and the update policy tolerates that failure. */
function isTolerated({ slot, failure }: Attempt, policy: UpdatePolicy, isDirty: IsDirty): boolean {
  if (failure === undefined && policy.failureAction !== 'FAILURE_CONTINUE') return false;
  if (needsUpdate(slot, isDirty)) return hasFailedSuccessor(slot, isDirty);
  const [last] = slot.ended;
  return failure !== undefined || (last?.status.state === 'COMPLETE' && !isDirty(last));
}

/** Returns why a completed update does not prove that its spec works, or an empty string if it does. */
function caveatOf(
  service: Service,
  slots: readonly Slot[],
  failures: readonly Attempt[],
  regression: RegressionCheck,
): string {
  if (failures.length > 0) return describeFailures(failures, slots.length, regression);
  const works = (task: Task): boolean =>
    (isGood(task) || task.status.state === 'COMPLETE') && isUpToDate(task, service);
  if (slots.some(({ tasks }) => tasks.some(works))) return '';
  return slots.some(({ runners }) => runners.some(isFailingCheck)) ? 'no task is healthy' : 'no task is running yet';
}

function describeUnplaced(count: number, total: number): string {
  return count === 0 ? '' : `${count} of ${total} tasks could not be placed`;
}

/** Returns the update status that a service should have: the update in progress, or a new update if a newer spec has outdated the tasks. */
export function currentUpdate(service: Service, slots: readonly Slot[], isDirty: IsDirty, nowMs: number): UpdateStatus {
  const { update, specVersion } = service;
  const isNew = update.specVersion !== specVersion;
  if (!isNew && (isActive(update.state) || isPaused(update.state))) return update;
  // Continue the running update under the new spec version. The API requests this by setting `specVersion` to 0 when the new spec has the
  // same tasks, as after scaling.
  if (update.state === 'UPDATING' && update.specVersion === 0) return { ...update, specVersion };
  // The tasks of an update that never completed are still unproven, so a new spec that keeps them has them judged again.
  const isUnproven = isNew && service.baseline !== undefined && slots.some(({ runners }) => runners.some(isGood));
  // Without a new spec, only a running task starts an update. The newest task of an empty slot may be that of a release that was rolled back.
  const startsUpdate = (slot: Slot): boolean =>
    needsUpdate(slot, isDirty) && (isNew || (slot.runners.length > 0 && !hasFailedSuccessor(slot, isDirty)));
  if (!isUnproven && !slots.some(startsUpdate)) {
    // No slot needs an update. If a newer spec has made an unfinished update unnecessary, mark that update as completed.
    return isNew && (isActive(update.state) || isPaused(update.state))
      ? complete({ ...update, startedAtMs: update.startedAtMs || nowMs, specVersion }, nowMs)
      : update;
  }
  // The API marks a user's rollback with a `specVersion` of 0, because it does not know the restored spec's version yet.
  const isRollback = update.state === 'ROLLING_BACK' && update.specVersion === 0;
  const what = isRollback ? update : { state: 'UPDATING' as const, message: '' };
  return { ...what, startedAtMs: nowMs, completedAtMs: 0, specVersion };
}

function isActive(state: UpdateState): boolean {
  return state === 'UPDATING' || state === 'ROLLING_BACK';
}

function policyOf({ spec }: Service, state: UpdateState): UpdatePolicy {
  const isRollback = state === 'ROLLING_BACK' || state === 'ROLLBACK_PAUSED';
  return isRollback ? (spec.rollback ?? spec.update) : spec.update;
}

/**
 * Whether an update starts a new task before it stops the old task. Even with start-first order, the old task stops first if both would
 * bind the same host port or be the same member of a group.
 */
function startsFirst(service: Service, policy: UpdatePolicy): boolean {
  if (policy.order !== 'START_FIRST' || optionsOf(service).memberOf !== undefined) return false;
  return !service.spec.ports.some((port) => port.mode === 'HOST' && port.publishedPort !== 0);
}

/** Returns a slot's tasks except lost and orphaned ones, because a task whose node died says nothing about the new spec. */
function knownTasksOf({ tasks, lost }: Slot): Task[] {
  return tasks.filter((task) => !lost.includes(task) && task.status.state !== 'ORPHANED');
}

/**
 * Returns the slot's tasks that are newer than its last outdated task. The update's start time is not used, because scaling restarts the
 * update and slots that are being updated must still count as busy.
 */
function newTasksOf(slot: Slot, isDirty: IsDirty): Task[] {
  const known = knownTasksOf(slot);
  const newestOld = known.findIndex(isDirty);
  return newestOld === -1 ? known : known.slice(0, newestOld);
}

interface TaskRules {
  readonly failsUpdate: (task: Task) => boolean;
  /** Whether the update disregards a crashed task, and waits for the next one in its slot. */
  readonly isExcused: (task: Task, slot: Slot) => boolean;
}

function attemptOf(slot: Slot, update: UpdateStatus, { failsUpdate, isExcused }: TaskRules, isDirty: IsDirty): Attempt {
  // Besides the tasks created during this update, count those that are running. They may predate the update's start time if scaling has
  // restarted the update.
  const counts = (task: Task): boolean =>
    task.createdAtMs >= update.startedAtMs || isFailingCheck(task) || isGood(task);
  const excused = knownTasksOf(slot).filter((task) => !isDirty(task) && isExcused(task, slot));
  const made = knownTasksOf(slot).filter((task) => counts(task) && !isDirty(task) && !excused.includes(task));
  const tasks = newTasksOf(slot, isDirty).filter((task) => !excused.includes(task));
  // Find the slot's first new task, skipping any that failed to prepare. Such a task left the old task running, so its retry counts against
  // `parallelism` again.
  const first = tasks.findLast((task) => task.desiredState !== 'TASK_READY' || !isFinal(task.status.state)) ?? tasks[0];
  return {
    slot,
    first,
    failure: made.find(failsUpdate),
    hasExcusedCrash: excused.length > 0,
  };
}

/** Whether a task failed before it had been healthy for the monitor period. */
export function failedEarly({ status }: Task, policy: UpdatePolicy): boolean {
  if (status.state !== 'FAILED' && status.state !== 'REJECTED') return false;
  return status.goodSinceMs === 0 || status.atMs - status.goodSinceMs < monitorOf(policy);
}

/** A slot counts against `parallelism` until its new task is healthy or has failed, and `delay` has passed. */
function isBusy({ first }: Attempt, { policy, nowMs, plan, upSince }: Timing): boolean {
  if (first === undefined) return false;
  const doneMs = upSince(first) ?? endOf(first);
  return doneMs === undefined || !plan.isDue(doneMs + policy.delayMs, nowMs);
}

/** After an excused crash, a slot that has given up its old task stays busy until a new task has outlasted the monitor period. */
function isRetrying({ slot, hasExcusedCrash }: Attempt, isDirty: IsDirty, timing: Timing): boolean {
  if (!hasExcusedCrash || needsUpdate(slot, isDirty)) return false;
  const current = currentTask(slot, isDirty);
  return current === undefined || !isSettled(slot, current, timing);
}

function endOf({ status }: Task): number | undefined {
  return isFinal(status.state) ? status.atMs : undefined;
}

/** Whether the slot's task has been healthy for the monitor period, or the slot's tasks have all ended without a restart. */
function isSettled(slot: Slot, current: Task | undefined, { policy, nowMs, plan, upSince }: Timing): boolean {
  if (current === undefined) return slot.stopping.length === 0 && slot.ended.length > 0;
  const sinceMs = upSince(current);
  return sinceMs !== undefined && plan.isDue(sinceMs + monitorOf(policy), nowMs);
}

function complete(update: UpdateStatus, nowMs: number, caveat = ''): UpdateStatus {
  const isRollback = update.state === 'ROLLING_BACK' || update.state === 'ROLLBACK_PAUSED';
  const message = (isRollback ? 'rollback completed' : 'update completed') + (caveat === '' ? '' : `; ${caveat}`);
  // The fault of a pause ends with the pause. That of an automatic rollback stays, as `failure` does.
  const { fault, ...rest } = withoutRequestWait(update);
  return {
    ...rest,
    ...(fault && !isPaused(update.state) && { fault }),
    state: isRollback ? 'ROLLBACK_COMPLETED' : 'UPDATE_COMPLETED',
    completedAtMs: nowMs,
    message,
    ...(!isRollback && { succeeded: caveat === '' }),
  };
}

function describeFailures(failures: readonly Attempt[], total: number, regression: RegressionCheck): string {
  const task = failures[0]?.failure;
  const { error = '', message = '', checkFailure, goodSinceMs } = task?.status ?? {};
  const reason = (task && regression(task)?.cause) ?? (error || message);
  const mayBeSlow = checkFailure === 'CHECK_FAILS' && goodSinceMs === 0;
  const advice = mayBeSlow ? '; if it is only slow to start, raise healthcheck.start_period' : '';
  return `${failures.length} of ${total} tasks failed${reason === '' ? '' : `: ${reason}`}${advice}`;
}

/** The fault of an update that a new task has failed. */
export function faultOfUpdate(detail: string, task: Task | undefined, regression: RegressionCheck): Fault {
  const found = task && regression(task);
  if (found?.cause === undefined) return releaseFault(detail, task && taskFaultOf(task.status));
  return { kind: found.isOfProbe === true ? 'route-down' : 'requests-failed', params: { detail } };
}

function fail(service: Service, update: UpdateStatus, policy: UpdatePolicy, fault: Fault, plan: Plan): Rollout {
  const reason = describeFault(fault);
  const stopped = { allowance: 0, keepsOldSpec: true, startFirst: startsFirst(service, policy) };
  if (
    policy.failureAction === 'FAILURE_ROLLBACK' &&
    update.state === 'UPDATING' &&
    service.previousSpec !== undefined
  ) {
    const message = `update failed, rolling back: ${reason}`;
    plan.add({ type: 'rollBack', update: { ...update, state: 'ROLLING_BACK', message, failure: reason, fault } });
    return stopped;
  }
  const isRollback = update.state === 'ROLLING_BACK';
  // Repeat why an automatic rollback began, because that text also names the protection that the rollback has removed.
  const origin = isRollback && update.failure !== undefined ? ` (the update had failed: ${update.failure})` : '';
  const message = `${isRollback ? 'rollback' : 'update'} paused: ${reason}${origin}`;
  plan.add({
    type: 'progress',
    update: { ...update, state: isRollback ? 'ROLLBACK_PAUSED' : 'UPDATE_PAUSED', message, fault },
  });
  return stopped;
}
