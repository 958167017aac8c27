import type { DeploymentError } from '../../proto/gen/tallship/v1/DeploymentError.ts';
import type { DeploymentStep } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { RouteNames } from '../../proto/gen/tallship/v1/RouteNames.ts';
import type { WaitProgress } from '../../proto/gen/tallship/v1/WaitProgress.ts';
import { compareTaskStates, isEqual, type Deployment, type Service, type Task } from '../../proto/model/index.ts';
import type { IngressNodeState } from '../../proto/model/routes/ingress-nodes.ts';
import { startWaitPrefix, updateWarning } from '../../proto/model/services/convergence.ts';
import { monitoredUntil, unchangedSince } from '../../proto/model/services/monitor-period.ts';
import { hasCrashed } from '../../proto/model/services/release-crashes.ts';
import {
  defaultTimeoutMs,
  describeCulprits,
  judgeWait,
  stuckMs,
  type Stable,
  type Verdict,
  type Wait,
} from '../../proto/model/services/wait-rule.ts';
import { isAutomaticRollback, isRelease, isRollback, kindOf } from '../../proto/model/stacks/deployment.ts';
import { withoutRegistryAuth } from '../../proto/model/stacks/stack.ts';
import type { ErrorCode } from '../../proto/rpc/error.ts';
import type { StackBaselines } from '../orchestrator/index.ts';
import { awaitsVerdict, hasReported, recoveryMs, type RequestHistory } from '../routes/index.ts';
import { describeJobWait, type View } from '../store/index.ts';
import { predatesRestore } from './data/replaced.ts';
import { assessFirstRequests } from './routes/first-requests.ts';
import { awaitsProbeRequest, frontServicesOf, nextProbeRequestId } from './routes/probes.ts';
import { disprovedRevision, hasOldRouteDown, routesBefore, routesDown, successorDeadline } from './routes/routes.ts';
import { stackBaselinesBefore, watchDomains, type DomainWatch, type RecordChange } from './routes/requests.ts';
import { awaitsOldTasks } from './services/release.ts';
import { assessCrashes } from './waits/crashes.ts';
import { awaitedJob } from './waits/job-wait.ts';
import { assess, isOpen, routeWaitName, type Assessment } from './waits/progress.ts';
import { withFault } from './waits/wait-fault.ts';
import { isRunningCheck } from './waits/wait-steps.ts';

/** The minimum time that a step gets after a leader change, because agents need this long to report to the new leader. */
const leaderGraceMs = 30_000;
/** How much longer a wait step whose conditions are met is extended for an ingress proxy that has not reported the state of its routes. */
const probeWaitMs = 10_000;
/** How long a wait step waits for a route before it says why, so that a release that starts promptly gets no such line. */
const explainAfterMs = 3000;
/** How often a wait for requests notices what only the passing of time decides, such as a proxy that has gone silent. */
const requestPollMs = 1000;

export interface Moment {
  readonly nowMs: number;
  readonly leaderSinceMs: number;
  /** It is kept only in the leader's memory. */
  readonly stable: Stable | undefined;
  /** When the routes that the deployment had found down worked again, or Infinity while they are down. It is also kept only in memory. */
  readonly routesUpAtMs?: number | undefined;
  /** Returns the state of the ingress proxies on the nodes that are not down. */
  readonly proxies: () => readonly IngressNodeState[];
  /** The visitors' requests that the proxies have reported to this leader. */
  readonly requests?: RequestHistory;
}

export type Decision =
  | {
      readonly type: 'wait';
      readonly untilMs: number;
      readonly stable: Stable;
      /** Whether a proxy's report can end the wait. Reports do not pass through the store. */
      readonly awaitsReport?: boolean;
      /** The proxies that have not reported the requests up to this time are asked for an early report. */
      readonly flushUntilMs?: number;
      readonly routesUpAtMs?: number;
    }
  | { readonly type: 'perform'; readonly step: DeploymentStep }
  | {
      readonly type: 'noteRoutes';
      readonly routes: RouteNames;
      readonly baselines: StackBaselines;
      readonly disproved: string | undefined;
    }
  | ({ readonly type: 'setFailedRelease' } & RecordChange)
  | {
      readonly type: 'pass';
      readonly warnings: readonly string[];
      readonly progress: readonly WaitProgress[];
      readonly hasRouteDown?: boolean;
    }
  | { readonly type: 'requestProbes'; readonly id: string }
  | { readonly type: 'explainWait'; readonly line: WaitProgress }
  | { readonly type: 'skipOptional'; readonly names: readonly string[]; readonly warnings: readonly string[] }
  | {
      readonly type: 'fail';
      readonly error: DeploymentError;
      readonly progress: readonly WaitProgress[];
      /** The services whose problems `error` describes. */
      readonly names?: readonly string[];
      /** Whether those services were only late, so that their updates may still complete. */
      readonly isLate?: boolean;
      /** Whether only dependencies that the deploy did not change have failed. */
      readonly blamesUnchanged?: boolean;
      /** Whether the deployment has not written any service, so that there is nothing to record or to roll back. */
      readonly isUnchanged?: boolean;
      /** The changed services whose update has completed, but whose routes are down. */
      readonly brokenIds?: readonly string[];
      /** The changed services of a release that the requests have rejected. Any of them may be at fault, so none follows its `failure_action`. */
      readonly rejectedIds?: readonly string[];
      /** The services whose tasks have crashed, except those that are meant to exit. */
      readonly crashedIds?: readonly string[];
      /** Whether the routes that fail the deploy were down before it, so that a rollback would not repair them. */
      readonly hasOldRouteDown?: boolean;
    }
  | {
      readonly type: 'report';
      readonly results: readonly string[];
      readonly warnings: readonly string[];
      readonly error: DeploymentError | undefined;
    }
  | { readonly type: 'superseded'; readonly name: string; readonly message: string }
  | { readonly type: 'finish' };

/** Decides what a running deployment does next. */
export function decide(view: View, deployment: Deployment, moment: Moment): Decision {
  const [step] = deployment.steps;
  if (step === undefined) return { type: 'finish' };
  const superseded = foreignChange(view, deployment);
  if (superseded !== undefined) return superseded;
  if (predatesRestore(view, deployment)) {
    const error = errorOf(
      'conflict',
      'the cluster was restored from a snapshot meanwhile; no data was replaced since then',
    );
    return { type: 'fail', error, progress: [], isUnchanged: true };
  }
  const routes = routesBefore(view, deployment, moment);
  if (routes !== undefined) return noteRoutes(view, deployment, routes, moment);
  if (step.action === 'STEP_WAIT') {
    const decision = decideWait(view, deployment, step, moment);
    return decision.type === 'fail' ? withFault(view, deployment, decision) : decision;
  }
  const job = awaitedJob(view, deployment);
  if (job !== undefined) return waitForJob(deployment, job, moment);
  // The checkpointer and the restorer end these steps.
  if (['STEP_CHECKPOINT', 'STEP_PREPARE_DATA', 'STEP_REPLACE_DATA'].includes(step.action))
    return { type: 'wait', untilMs: moment.nowMs + defaultTimeoutMs, stable: { key: '', sinceMs: moment.nowMs } };
  return { type: 'perform', step };
}

/**
 * Waits for a job until the step times out. An automatic rollback has no timeout here, because the deploy that it undoes may have failed
 * only by being slower than that timeout.
 */
function waitForJob(deployment: Deployment, job: Task, { nowMs, leaderSinceMs }: Moment): Decision {
  const { services, startVersion } = deployment;
  const untilMs = isAutomaticRollback(deployment) ? nowMs + defaultTimeoutMs : deadlineOf(deployment, leaderSinceMs);
  if (nowMs < untilMs) return { type: 'wait', untilMs, stable: { key: '', sinceMs: nowMs } };
  return {
    type: 'fail',
    error: errorOf('timeout', `timed out ${describeJobWait(job)}`),
    progress: [],
    isUnchanged: services.every(({ specVersion }) => specVersion !== 0 && specVersion <= startVersion),
  };
}

/**
 * Decides to record which routes work before the deployment changes anything. A new leader first waits briefly, because it knows nothing
 * about the routes until a proxy reports, or about past requests until it has read them. So does a deployment that has asked for new probes.
 */
function noteRoutes(
  view: View,
  deployment: Deployment,
  routes: RouteNames,
  { nowMs, leaderSinceMs, proxies, requests }: Moment,
): Decision {
  const live = proxies();
  const { status, steps, stepStartedAtMs } = deployment;
  const fronts = steps.flatMap((step) => (verifiesSpecs(deployment, step) ? frontServicesOf(view, step) : []));
  const requestId = nextProbeRequestId(deployment, fronts);
  if (requestId !== undefined) return { type: 'requestProbes', id: requestId };
  const tasks = fronts.flatMap(({ id }) => view.tasksOfService(id));
  const isProbing = awaitsProbeRequest(view, deployment, live) || awaitsVerdict(tasks, live);
  const baselines = requests ? stackBaselinesBefore(view, deployment, requests, nowMs) : new Map();
  const untilMs = Math.max(
    baselines.size > 0 && requests?.isLoading ? leaderSinceMs + probeWaitMs : 0,
    live.length === 0 || live.some(hasReported) ? 0 : leaderSinceMs + probeWaitMs,
    isProbing ? stepStartedAtMs + probeWaitMs : 0,
  );
  if (nowMs < untilMs) return { type: 'wait', untilMs, stable: { key: '', sinceMs: nowMs }, awaitsReport: true };
  return { type: 'noteRoutes', routes, baselines, disproved: disprovedRevision(view, status.stack, proxies, nowMs) };
}

/** When the current step times out. */
export function deadlineOf({ options, steps, stepStartedAtMs, recorded }: Deployment, leaderSinceMs: number): number {
  const timeoutMs = options.timeoutMs || defaultTimeoutMs;
  // Once the revision is healthy, allow at least the default timeout. The user's timeout limits the time to become healthy, not the time to
  // stop pruned services.
  const limitMs =
    recorded === 'healthy' && !isRunningCheck(steps[0]) ? Math.max(timeoutMs, defaultTimeoutMs) : timeoutMs;
  return Math.max(stepStartedAtMs + limitMs, leaderSinceMs + Math.min(limitMs, leaderGraceMs));
}

export function errorOf(code: ErrorCode, message: string, mentions: readonly string[] = []): DeploymentError {
  const params = { detail: message, ...(mentions.length > 0 && { mentions: mentions.join(', ') }) };
  return { code, message, taskId: '', serviceName: '', fault: { kind: 'step-failed', params } };
}

/** Applies the rule that all waits share, and adds what only a deployment knows: optional services, old tasks and the rest of the stack. */
function decideWait(view: View, deployment: Deployment, step: DeploymentStep, moment: Moment): Decision {
  const { nowMs } = moment;
  const all = assess(view, deployment);
  const progress = all.map(({ shown }) => shown);
  const wait = waitOf(view, deployment, step, all, moment);
  const { open, crashes } = wait;
  let verdict = judgeWait(wait, moment.stable, nowMs);
  // A timeout while waiting for old tasks is only a warning, because the new version already works, unless it has crashed.
  if (verdict.type === 'late' && awaitsOldTasks(step)) {
    if (crashes.length === 0) return { type: 'pass', progress: [], warnings: open.map(({ problem }) => problem) };
    verdict = judgeWait({ ...wait, open: [] }, moment.stable, nowMs);
  }
  const { stable, deadlineMs } = verdict;
  const failureCode = failureCodeOf(step);
  if (verdict.type === 'converged') return decideConverged(view, deployment, step, all, verdict, moment);
  if (verdict.type === 'crashing') return giveUp(deployment, verdict.culprits, 'timeout', progress);
  if (verdict.type === 'late') return stopWaiting(deployment, verdict.culprits, 'timeout', progress);
  if (verdict.type === 'failed') {
    const { culprits } = verdict;
    const isChanged = (one: Assessment): boolean => isRequired(one) && !isUnchangedDependency(deployment, one);
    const blamed = culprits.find(isChanged) ?? culprits.find(isRequired) ?? culprits;
    return giveUp(deployment, [blamed].flat(), failureCode, progress);
  }
  if (verdict.type === 'waiting' && verdict.crashes.length > 0)
    return explainWait(deployment, verdict.crashes) ?? { type: 'wait', untilMs: verdict.untilMs, stable };
  const dueMs = open.map((one) => successorDeadline(view, deployment, one));
  const overdue = open.filter((_, at) => nowMs >= (dueMs[at] ?? Infinity));
  if (overdue.length > 0) return giveUp(deployment, overdue, failureCode, progress);
  if (verdict.type === 'waiting') return { type: 'wait', untilMs: Math.min(verdict.untilMs, ...dueMs), stable };
  if (isStopping(view, deployment.status.stack))
    return { type: 'wait', untilMs: Math.min(deadlineMs, nowMs + stuckMs), stable: { ...stable, sinceMs: nowMs } };
  const unplaced = open.map((one) => withOutlook(view, deployment, one));
  return stopWaiting(deployment, unplaced, failureCode, progress);
}

function waitOf(
  view: View,
  deployment: Deployment,
  step: DeploymentStep,
  all: readonly Assessment[],
  { nowMs, leaderSinceMs }: Moment,
): Wait<Assessment> {
  const { options, steps, stepStartedAtMs } = deployment;
  const deadlineMs = deadlineOf(deployment, leaderSinceMs);
  // Skip a run that began after the timeout, or a job that fails and is retried would hold the rollback up for ever.
  const hasJob = ({ rollbackJob }: Assessment): boolean =>
    rollbackJob !== undefined && rollbackJob.createdAtMs <= deadlineMs;
  return {
    open: all.filter(isOpen).map((one) => (hasJob(one) ? { ...one, isHeld: true } : one)),
    crashes: assessCrashes(view, deployment, nowMs),
    marks: [
      stepStartedAtMs,
      steps.length,
      all.map(({ condition, failedTask }) => condition.unchanged || failedTask?.id),
    ],
    timeoutMs: options.timeoutMs,
    deadlineMs,
    settleMs: step.settleMs,
    unchangedSinceMs: () => unchangedSince(tasksOf(view, step.conditions), Math.max(stepStartedAtMs, leaderSinceMs)),
    monitoredUntilMs: () => monitorEndOf(view, deployment, step, all),
  };
}

function failureCodeOf(step: DeploymentStep): 'timeout' | 'failedPrecondition' {
  return isRunningCheck(step) ? 'timeout' : 'failedPrecondition';
}

/** Decides on a wait step whose tasks have converged. What remains are the routes, and the visitors' requests. */
function decideConverged(
  view: View,
  deployment: Deployment,
  step: DeploymentStep,
  all: readonly Assessment[],
  { stable, deadlineMs, atMs: untilMs }: Verdict<Assessment> & { readonly type: 'converged' },
  moment: Moment,
): Decision {
  const { nowMs } = moment;
  const progress = all.map(({ shown }) => shown);
  const down = verifiesSpecs(deployment, step) ? routesDown(view, deployment, all, moment.proxies) : undefined;
  const awaitReport = (limitMs: number): Decision => ({ type: 'wait', untilMs: limitMs, stable, awaitsReport: true });
  const requestId = down && nextProbeRequestId(deployment, frontServicesOf(view, step));
  if (requestId !== undefined) return { type: 'requestProbes', id: requestId };
  const reportedMs = Math.max(untilMs + probeWaitMs, moment.leaderSinceMs + leaderGraceMs);
  const isReported =
    down === undefined ||
    (moment.proxies().every(hasReported) && !awaitsProbeRequest(view, deployment, moment.proxies()));
  if (!isReported && nowMs < reportedMs) return awaitReport(reportedMs);
  const conditions = all.map(({ condition }) => condition);
  if (down !== undefined && nowMs < untilMs + recoveryMs && awaitsVerdict(tasksOf(view, conditions), moment.proxies()))
    return awaitReport(untilMs + recoveryMs);
  // With `--rollback-on-failure`, every route that is in service has to work once all services are started. Without the flag, a script
  // may deploy an app that works only after a later step.
  const isStrict = deployment.options.rollbackOnFailure && isFullyDeployed(deployment);
  const blamed = down?.filter(({ isBlamed }) => isBlamed) ?? [];
  const broken = isStrict && blamed.length === 0 ? (down ?? []).filter(({ isInService }) => isInService) : blamed;
  if (broken.length > 0) {
    const culprits = broken.map(({ assessment }) => assessment);
    const startEndsMs = isReported ? broken.map(({ startedAtMs }) => startedAtMs) : [];
    const limitMs = Math.min(stable.sinceMs + recoveryMs, deadlineMs, ...startEndsMs);
    const quietUntilMs = Math.min(limitMs, untilMs + explainAfterMs);
    const wait = { type: 'wait', stable, awaitsReport: true, routesUpAtMs: Infinity } as const;
    if (nowMs < quietUntilMs) return { ...wait, untilMs: quietUntilMs };
    if (nowMs < limitMs) return explainWait(deployment, culprits) ?? { ...wait, untilMs: limitMs };
    const decision = giveUp(deployment, culprits, failureCodeOf(step), progress);
    const brokenIds = culprits.flatMap(({ condition }) => (condition.unchanged ? [] : condition.id));
    const isOld = blamed.length === 0 && (brokenIds.length === 0 || hasOldRouteDown(view, deployment.status.stack));
    return decision.type === 'fail'
      ? { ...decision, brokenIds: [...new Set(brokenIds)], hasOldRouteDown: isOld }
      : decision;
  }
  const routesUpAtMs = Math.min(moment.routesUpAtMs ?? 0, nowMs);
  const watches =
    verifiesSpecs(deployment, step) && isFullyDeployed(deployment) && moment.requests !== undefined
      ? watchDomains(view, deployment, all, {
          ...moment,
          requests: moment.requests,
          doneAtMs: stable.sinceMs,
          routesUpAtMs,
        })
      : [];
  const onRequests = decideOnRequests(deployment, watches, progress, { stable, convergedAtMs: untilMs, nowMs });
  if (onRequests !== undefined) return onRequests.type === 'wait' ? { ...onRequests, routesUpAtMs } : onRequests;
  const isLastVerification = deployment.steps.findLast((one) => verifiesSpecs(deployment, one)) === step;
  const first =
    isLastVerification && !isRollback(deployment) && moment.requests !== undefined
      ? assessFirstRequests(view, deployment, all, moment.requests, nowMs)
      : undefined;
  const watchedUntilMs = stable.sinceMs + (first?.waitMs ?? 0);
  if (nowMs < watchedUntilMs) return awaitReport(watchedUntilMs);
  const unwell = all.filter(({ state }) => state !== 'done');
  return {
    type: 'pass',
    progress,
    hasRouteDown: down !== undefined && down.length > 0,
    warnings: [
      ...unwell.map(({ problem }) => `an unchanged service is not healthy: ${problem}`),
      ...(verifiesSpecs(deployment, step) ? updateWarnings(view, deployment) : []),
      ...(first?.warnings ?? []),
      ...(isLastVerification ? watches.flatMap(({ warnings }) => warnings) : []),
      // After a deploy, the client lists the routes that are down.
      ...(isRollback(deployment) ? (down ?? []) : []).map(({ assessment }) => assessment.problem),
    ],
  };
}

/** Whether a deploy has written and started all its services. Until then, a new service may be working with an old one that it does not fit. */
function isFullyDeployed(deployment: Deployment): boolean {
  const isPending = ({ action }: DeploymentStep): boolean => action === 'STEP_APPLY' || action === 'STEP_START';
  return !isRollback(deployment) && !deployment.steps.some(isPending);
}

/** Decides what the requests to the stack's domains call for. Undefined once all of them have accepted the release. */
function decideOnRequests(
  { status }: Deployment,
  watches: readonly DomainWatch[],
  progress: readonly WaitProgress[],
  { stable, convergedAtMs, nowMs }: { readonly stable: Stable; readonly convergedAtMs: number; readonly nowMs: number },
): Decision | undefined {
  const record = watches.find((one) => one.record)?.record;
  if (record !== undefined) return { type: 'setFailedRelease', ...record };
  const failed = watches.find(({ watch }) => watch.state === 'failed');
  if (failed !== undefined && failed.rivals.length > 0) {
    const problems = failed.rivals.map(({ problem }) => problem).join('; ');
    const names = failed.rivals.map(({ name }) => name);
    const message = `the release cannot be judged, because requests fail and so does an unchanged service: ${problems}`;
    return { type: 'fail', error: errorOf('timeout', message), progress, names, blamesUnchanged: true };
  }
  if (failed !== undefined) {
    const fault = { kind: 'requests-failed', params: { detail: failed.summary } };
    return {
      type: 'fail',
      error: { ...errorOf('failedPrecondition', failed.summary), fault },
      progress,
      names: failed.changed.map(({ spec }) => spec.name),
      rejectedIds: failed.changed.map(({ id }) => id),
    };
  }
  const waits = watches.flatMap(({ watch, summary }) => (watch.state === 'waiting' ? { ...watch, summary } : []));
  if (waits.length === 0) return undefined;
  const line = {
    name: routeWaitName,
    summary: waits.map(({ summary }) => summary).join('; '),
    detail: '',
    warning: '',
  };
  if (nowMs >= convergedAtMs + explainAfterMs && !isEqual(status.progress, [line]))
    return { type: 'explainWait', line };
  const [endsMs, pollAtMs] = [waits.map(({ untilMs }) => untilMs), nowMs + requestPollMs];
  const untilMs = Math.min(pollAtMs, ...endsMs.filter((atMs) => atMs > nowMs));
  const flushUntilMs = Math.max(0, ...endsMs.filter((atMs) => atMs <= nowMs));
  return { type: 'wait', untilMs, stable, awaitsReport: true, flushUntilMs };
}

/** Decides to store the progress line that names the awaited routes or crashes, unless it is stored. Clients cannot work it out from the tasks. */
function explainWait({ status }: Deployment, culprits: readonly Assessment[]): Decision | undefined {
  if (status.progress.some(({ name }) => name === routeWaitName)) return undefined;
  const summary = startWaitPrefix + culprits.map(({ problem }) => problem).join('; ');
  return { type: 'explainWait', line: { name: routeWaitName, summary, detail: '', warning: '' } };
}

/** The warnings of the updates that a deployment has caused, except those that it has already given. */
function updateWarnings(view: View, { services, createdAtMs, status }: Deployment): string[] {
  return services
    .flatMap(({ id }) => view.get('SERVICE', id) ?? [])
    .flatMap((service) => updateWarning(service, createdAtMs) ?? [])
    .filter((warning) => !status.warnings.includes(warning));
}

function tasksOf(view: View, conditions: DeploymentStep['conditions']): Task[] {
  return conditions.flatMap(({ name }) => view.tasksOfService(view.byName('SERVICE', name)?.id ?? ''));
}

function verifiesSpecs(deployment: Deployment, step: DeploymentStep): boolean {
  const isVerifying = step.settleMs > 0 || step.conditions.some(({ unchanged }) => unchanged);
  return isVerifying && isRelease(deployment) && !isRunningCheck(step);
}

/**
 * When the monitor period of the changed services ends, or 0 if this step has none. Only the wait that verifies the result monitors tasks.
 * A wait for a dependency does not, so that dependents start at once.
 */
function monitorEndOf(view: View, deployment: Deployment, step: DeploymentStep, all: readonly Assessment[]): number {
  // A restart has wait steps between its batches too. Only its last step monitors tasks.
  const isIntermediate = !isRelease(deployment) && deployment.steps.length > 1;
  if (step.settleMs === 0 || isIntermediate || isRunningCheck(step)) return 0;
  return all
    .flatMap(({ condition }) => (condition.unchanged ? [] : (view.byName('SERVICE', condition.name) ?? [])))
    .map((service) => monitoredUntil(service, view.tasksOfService(service.id), deployment.stepStartedAtMs))
    .reduce((latest, atMs) => Math.max(latest, atMs), 0);
}

function isRequired({ condition }: Assessment): boolean {
  return !condition.optional;
}

/**
 * Whether a condition waits for a dependency that the deploy does not change. A condition on a dependency has no ID. Its service is
 * unchanged if another condition, in the final wait for health, marks it as `unchanged`.
 */
function isUnchangedDependency({ steps }: Deployment, { condition: { id, name } }: Assessment): boolean {
  return id === '' && steps.some(({ conditions }) => conditions.some((one) => one.name === name && one.unchanged));
}

function giveUp(
  deployment: Deployment,
  open: readonly Assessment[],
  code: 'timeout' | 'failedPrecondition',
  progress: readonly WaitProgress[],
): Decision {
  const required = open.filter(isRequired);
  if (required.length === 0) {
    const warnings = open.map((one) => `optional dependency failed: ${describeCulprits([one], code).message}`);
    return { type: 'skipOptional', names: open.map(({ condition }) => condition.name), warnings };
  }
  const blamesUnchanged = required.every((one) => isUnchangedDependency(deployment, one));
  const { message, task } = describeCulprits(required, code);
  const error = errorOf(blamesUnchanged ? 'timeout' : code, message);
  return {
    type: 'fail',
    progress,
    names: required.map(({ condition }) => condition.name),
    blamesUnchanged,
    crashedIds: required.flatMap(({ condition, state, failedTask }) =>
      state === 'failed' && condition.until !== 'UNTIL_COMPLETED' && failedTask && hasCrashed(failedTask)
        ? failedTask.serviceId
        : [],
    ),
    error: task ? { ...error, taskId: task.id, serviceName: task.serviceName } : error,
  };
}

/** Adds to the problem of an unplaced service that its update outlasts the deploy, unless a rollback is going to replace that update. */
function withOutlook(view: View, deployment: Deployment, one: Assessment): Assessment {
  const isPlainDeploy = kindOf(deployment) === 'KIND_DEPLOY' && !deployment.options.rollbackOnFailure;
  const isUpdating = view.byName('SERVICE', one.condition.name)?.update.state === 'UPDATING';
  return isPlainDeploy && isUpdating
    ? { ...one, problem: `${one.problem}; the update continues when a node can take the task` }
    : one;
}

/** Gives up on conditions that are still open, and notes whether their services are only late. */
function stopWaiting(...args: Parameters<typeof giveUp>): Decision {
  const [, open] = args;
  const decision = giveUp(...args);
  const isLate = open
    .filter(isRequired)
    .every(({ condition, failedTask }) => !failedTask && ['UNTIL_STARTED', 'UNTIL_HEALTHY'].includes(condition.until));
  return decision.type === 'fail' ? { ...decision, isLate } : decision;
}

/** Whether a task of the stack is still stopping. Such a task may hold the node capacity, port or volume that an unscheduled task needs. */
function isStopping(view: View, stack: string): boolean {
  return view
    .lookup('SERVICE', 'stack', stack)
    .flatMap(({ id }) => view.tasksOfService(id))
    .some(
      ({ desiredState, status, nodeId }) =>
        compareTaskStates(desiredState, 'RUNNING') > 0 &&
        status.state === 'RUNNING' &&
        view.get('NODE', nodeId)?.status.state === 'READY',
    );
}

/** Decides to give way if another client has changed or removed one of the deployment's services. */
function foreignChange(view: View, deployment: Deployment): Decision | undefined {
  const giveWay = (name: string, verb: string): Decision => ({
    type: 'superseded',
    name,
    message: `${name} was ${verb} by another client during the deployment`,
  });
  for (const { id, name, spec, specVersion } of deployment.services) {
    const service = view.get('SERVICE', id);
    if (service === undefined || service.removing) return giveWay(name, 'removed');
    // Scaling by another client is harmless, except to 0 replicas, because a broken spec without any task would count as healthy.
    const isEmptied = service.spec.replicas === 0 && spec.replicas > 0;
    const isSame =
      service.specVersion === (specVersion || deployment.version) ||
      isEqual(withoutRegistryAuth(service.spec), { ...spec, replicas: service.spec.replicas });
    if (isSame && !isEmptied) continue;
    if (!isExpectedRollback(service, deployment)) return giveWay(name, 'changed');
  }
  return undefined;
}

/**
 * Whether a spec change is the service's own automatic rollback, which does not supersede the deployment. A later step overwrites that
 * rollback or reports it as a failure, unless the service is optional.
 */
function isExpectedRollback(
  { spec: { name }, update }: Service,
  { steps, optionalServices, failedServices }: Deployment,
): boolean {
  if (!['ROLLING_BACK', 'ROLLBACK_PAUSED', 'ROLLBACK_COMPLETED'].includes(update.state)) return false;
  if (optionalServices.includes(name) || failedServices.includes(name)) return true;
  return steps.some(
    ({ services, conditions }) =>
      services.some((spec) => spec.name === name) || conditions.some((one) => one.name === name && !one.unchanged),
  );
}
