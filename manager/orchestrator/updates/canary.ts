/**
 * The input for planning the canary phase, the first phase of an update, in which new tasks run beside the old tasks and get a share of the
 * requests.
 */
import { pastTime } from '../../../proto/base/index.ts';
import type { CanaryPolicy } from '../../../proto/gen/tallship/v1/CanaryPolicy.ts';
import type { CanaryStatus } from '../../../proto/gen/tallship/v1/CanaryStatus.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { canaryLabel, describeCanary } from '../../../proto/model/services/canary.ts';
import { isEqual, isFinal, type Service, type Task } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { failingSinceMs, isFailingCheck, isFrozen } from '../../../proto/model/services/task-status.ts';
import {
  addCounts,
  expectsUnanswered,
  noRequests,
  withoutUnanswered,
} from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { isPaused } from '../../../proto/model/services/update-state.ts';
import { wasInterrupted } from '../../../proto/model/services/restart-policy.ts';
import { countOfTasks, type RequestHistory } from '../../routes/index.ts';
import type { Plan, StartAction } from '../action.ts';
import { canaryEvidence, judgeCanary } from '../verdicts/canary-verdict.ts';
import { planFailedRelease } from '../verdicts/failed-releases.ts';
import type { IsDirty } from './dirty.ts';
import { currentUpdate, faultOfUpdate, slowStartMs, type RegressionCheck } from './rollout.ts';
import { isDrained, isGood, isUp, type FindNode, type Slot } from '../slot.ts';

export interface CanaryContext {
  readonly service: Service;
  readonly findNode: FindNode;
  readonly isDirty: IsDirty;
  readonly requests: Pick<RequestHistory, 'startedAtMs' | 'reports'> | undefined;
  readonly regression: RegressionCheck;
  /** The slots that only the previous version has. They get no canary, but their requests count. */
  readonly spare: readonly Slot[];
  readonly nowMs: number;
  readonly plan: Plan;
}

/** How long a new leader collects reports before it ends a canary, so that every node has time to report. */
const listenMsMin = 3 * reportPeriodMs;

export function isCanary(task: Task): boolean {
  return task.canaryPercent !== undefined;
}

/** Starts, measures and ends the canaries. Returns whether the rest of the update has to wait. */
export function planCanary(slots: readonly Slot[], context: CanaryContext): boolean {
  const { service, isDirty, nowMs, plan } = context;
  const policy = domainOf(service)?.canary;
  if (policy === undefined && service.update.canary === undefined) return false;
  const update = currentUpdate(service, slots, isDirty, nowMs);
  const isUnderWay = slots.some(({ runners }) => runners.some((task) => !isDirty(task) && !isCanary(task)));
  const isDue = update.canary ? update.canary.state === 'CANARY_RUNNING' : policy !== undefined && !isUnderWay;
  if (update.state !== 'UPDATING' || !isDue) return false;
  const { failedTask, ...canary } = assess(slots, update, policy, context);
  const message = describeCanary(canary);
  if (canary.state === 'CANARY_FAILED') {
    const fault: Fault =
      failedTask === undefined
        ? { kind: 'requests-failed', params: { detail: message } }
        : faultOfUpdate(message, failedTask, context.regression);
    const evidence = canaryEvidence(canary.canary, canary.previous);
    if (evidence !== undefined) planFailedRelease(service, evidence, nowMs, plan);
    const failed = { canary, message, failure: message, fault };
    plan.add({ type: 'rollBack', update: { ...update, ...failed, state: 'ROLLING_BACK' } });
    return true;
  }
  if (!isEqual(canary, service.update.canary) || update !== service.update)
    plan.add({ type: 'progress', update: { ...update, canary, message } });
  if (canary.state === 'CANARY_RUNNING' && policy !== undefined) keepCanaries(slots, policy, context);
  return true;
}

function assess(
  slots: readonly Slot[],
  update: UpdateStatus,
  policy: CanaryPolicy | undefined,
  context: CanaryContext,
): CanaryStatus & { readonly failedTask?: Task } {
  const { isDirty, nowMs, plan, requests } = context;
  const begun = { startedAtMs: 0, countedAtMs: 0, canary: noRequests, previous: noRequests, message: '' };
  const stored: CanaryStatus = update.canary ?? { ...begun, state: 'CANARY_RUNNING' };
  const canaries = slots
    .flatMap(({ tasks, lost }) => tasks.filter((task) => !lost.includes(task)))
    .filter((task) => isCanary(task) && !isDirty(task) && task.createdAtMs >= update.startedAtMs);
  const skip = (message: string): CanaryStatus => ({ ...stored, state: 'CANARY_INCONCLUSIVE', message });
  if (policy === undefined) return skip('its label was removed');
  for (const failedTask of canaries) {
    const message = failureOf(failedTask, context);
    if (message !== undefined) return { ...stored, state: 'CANARY_FAILED', message, failedTask };
  }
  if (!slots.some((slot) => hasPrevious(slot, isDirty))) return skip('no task of the previous version is healthy');
  if (stored.startedAtMs === 0 && !canaries.some(isGood)) return { ...stored, message: 'starting the new version' };

  const startedAtMs = pastTime(stored.startedAtMs || nowMs, nowMs);
  // The trial does not end while the proxies see a canary failing. That canary must first recover or be marked as failed.
  const isOver =
    !canaries.some(context.regression) &&
    !canaries.some(isFrozen) &&
    plan.isDue(Math.max(startedAtMs + policy.durationMs, (requests?.startedAtMs ?? 0) + listenMsMin), nowMs);
  const counted = count({ ...stored, startedAtMs }, [...slots, ...context.spare], canaries, isOver, context);
  const { percent, durationMs } = policy;
  const isSticky = domainOf(context.service)?.sticky === true;
  const trial = { isOver, percent: isSticky ? 0 : percent, doubt: context.regression.doubt };
  const verdict = judgeCanary(counted.canary, counted.previous, trial);
  if (verdict !== undefined) return { ...counted, ...verdict };
  plan.wakeAt(nowMs + reportPeriodMs);
  const duration = durationMs % 60_000 === 0 ? `${durationMs / 60_000}m` : `${durationMs / 1000}s`;
  return { ...counted, message: `the new version gets ${percent}% of the requests for ${duration}` };
}

/**
 * Adds newly reported request counts to the canary status. To limit writes, the status changes at most once per report period, and not at
 * all without requests.
 */
function count(
  status: CanaryStatus,
  slots: readonly Slot[],
  canaries: readonly Task[],
  isOver: boolean,
  { service, requests, isDirty, nowMs, plan }: CanaryContext,
): CanaryStatus {
  const sinceMs = pastTime(Math.max(status.countedAtMs, status.startedAtMs), nowMs);
  if (!isOver && !plan.isDue(sinceMs + reportPeriodMs, nowMs)) return status;
  const reports = requests?.reports(service.id, sinceMs).filter(({ atMs }) => atMs < nowMs) ?? [];
  if (reports.length === 0) return status;
  const add = (before: RequestCounts, tasks: readonly Task[]): RequestCounts => {
    const ids = new Set(tasks.map(({ id }) => id));
    const all = countOfTasks(reports, (id) => ids.has(id));
    const more = expectsUnanswered(service.spec.labels) ? withoutUnanswered(all) : all;
    const { requests: sum, errors, unanswered } = addCounts(before, more);
    return { requests: sum, errors, ...(unanswered !== undefined && { unanswered }) };
  };
  const old = slots.flatMap(({ tasks }) => tasks.filter((task) => isDirty(task) && !isCanary(task)));
  return { ...status, canary: add(status.canary, canaries), previous: add(status.previous, old), countedAtMs: nowMs };
}

function failureOf(task: Task, { nowMs, plan, regression }: CanaryContext): string | undefined {
  const { state, error, message, checkFailure, goodSinceMs } = task.status;
  if (wasInterrupted(task)) return undefined;
  if (task.storage?.stopFirst === true)
    return `the new version cannot run beside the previous one, because they would share data; remove the label ${canaryLabel}`;
  const found = regression(task);
  if (found?.isFinal) return `a task of the new version failed: ${found.cause}`;
  const mayRecover = isFrozen(task) || (checkFailure === 'CHECK_FAILS' && goodSinceMs === 0);
  const hasFailed = isFailingCheck(task)
    ? !mayRecover || plan.isDue(failingSinceMs(task) + slowStartMs, nowMs)
    : isFinal(state);
  return hasFailed ? `a task of the new version failed: ${error || message}` : undefined;
}

function hasPrevious({ runners }: Slot, isDirty: IsDirty): boolean {
  return runners.some((task) => isDirty(task) && !isCanary(task) && isGood(task));
}

/**
 * Starts, stops and updates canary tasks to match the policy. Enough canaries are started that none carries more load than an old task did.
 */
function keepCanaries(slots: readonly Slot[], { percent }: CanaryPolicy, context: CanaryContext): void {
  const { isDirty, findNode, plan } = context;
  const canaries = slots.flatMap(({ runners }) => runners.filter((task) => isCanary(task) && !isDirty(task)));
  for (const task of canaries) {
    if (isDrained(task, findNode)) plan.add({ type: 'stop', taskId: task.id, desiredState: 'SHUTDOWN' });
    else if (task.canaryPercent !== percent) plan.add({ type: 'setCanary', taskId: task.id, percent });
  }
  const missing = Math.max(0, Math.ceil((slots.length * percent) / 100) - canaries.length);
  const free = slots.filter(
    (slot) => hasPrevious(slot, isDirty) && !slot.runners.some((task) => isCanary(task) || isDrained(task, findNode)),
  );
  for (const slot of free.slice(0, missing)) plan.add({ ...startIn(slot), likeTaskId: '', canaryPercent: percent });
}

export function startIn({ number: slot, nodeId }: Slot): Omit<StartAction, 'likeTaskId'> {
  return { type: 'start', slot, nodeId, waits: false, notBeforeMs: 0, attemptsAtMs: [], crashes: 0 };
}

/**
 * Stops the slot's canaries that have failed or were superseded, so that they never displace the old task. Returns true if any was stopped.
 */
export function withdrawCanaries({ runners }: Slot, { service, isDirty, plan }: CanaryContext): boolean {
  const isRejected = (task: Task): boolean => isCanary(task) && (isDirty(task) || isPaused(service.update.state));
  const rejected = runners.some((task) => !isCanary(task) && isUp(task)) ? runners.filter(isRejected) : [];
  for (const { id } of rejected) plan.add({ type: 'stop', taskId: id, desiredState: 'SHUTDOWN' });
  return rejected.length > 0;
}

/** Makes the slot's canaries ordinary tasks. */
export function promoteCanaries({ runners }: Slot, { isDirty, plan }: CanaryContext): void {
  for (const task of runners)
    if (isCanary(task) && !isDirty(task)) plan.add({ type: 'setCanary', taskId: task.id, percent: undefined });
}
