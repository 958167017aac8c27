import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { WaitCondition } from '../../../proto/gen/tallship/v1/WaitCondition.ts';
import type { WaitProgress } from '../../../proto/gen/tallship/v1/WaitProgress.ts';
import {
  isGlobal,
  isJob,
  isUpToDate,
  optionsOf,
  type Deployment,
  type Node,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import {
  healthWarning,
  judge,
  progressLine,
  progressProblem,
  restartWarning,
  type Goal,
  type Progress,
} from '../../../proto/model/services/convergence.ts';
import { isActiveOnDownNode, judgedTasks, lostTaskWarning } from '../../../proto/model/services/lost-tasks.ts';
import { hasEnded, judgeStop, whereIs } from '../../../proto/model/services/stop-rule.ts';
import { awaitsOtherPort } from '../../../proto/model/routes/routes.ts';
import { blocksSpec } from '../../../proto/model/services/pre-start.ts';
import { isRetried, retriesUntilMsOf } from '../../../proto/model/services/release-crashes.ts';
import { awaitsRequests } from '../../../proto/model/services/release-watch.ts';
import { lackingPlacementOf } from '../../../proto/model/services/constraint.ts';
import { hasFailed, isActive, isServing, slotOf } from '../../../proto/model/services/task-status.ts';
import { ofAnyVersion, runsCanary, type Awaited } from '../../../proto/model/services/wait-rule.ts';
import { isRelease, isRollback, outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { withUnallocated } from '../../allocator/index.ts';
import { commandToEnd, describeJobWait, runningJobsOf, type View } from '../../store/index.ts';
import { preparationFor } from '../../volumes/index.ts';
import { operationIdOf } from '../../volumes/kept/index.ts';
import { cloneRequestOf, clonesAnything } from '../clones/clone-plan.ts';
import { holdsOldPort } from '../services/handover.ts';
import { awaitedJob, explainJobHold, progressOfJob } from './job-wait.ts';
import { isPaused } from '../services/lifecycle.ts';
import { hasOldTask } from '../services/release.ts';

/** The name of the progress line of a wait for routes. No service can have this name. */
export const routeWaitName = '(routes)';

/** The progress of one condition of a wait step. */
export interface Assessment extends Awaited {
  readonly condition: WaitCondition;
  readonly shown: WaitProgress;
  /** The service's running job, if an automatic rollback waits for it. */
  readonly rollbackJob?: Task | undefined;
}

/**
 * Assesses the conditions of the current step. The result leaves out optional services that have already failed, unchanged services that
 * are running, and services whose old tasks are gone.
 */
export function assess(view: View, deployment: Deployment): Assessment[] {
  const conditions = deployment.steps[0]?.conditions ?? [];
  return conditions
    .filter(
      ({ name, optional, until }) =>
        !(optional || until === 'UNTIL_REPLACED') || !deployment.failedServices.includes(name),
    )
    .map((condition) => assessOne(view, deployment, condition))
    .filter(
      ({ condition, state }) => !['UNTIL_ANY_RUNNING', 'UNTIL_REPLACED'].includes(condition.until) || state !== 'done',
    );
}

/** Whether a condition keeps its wait step from ending: the condition is not met, and its service is not marked as unchanged. */
export function isOpen({ condition, state }: Assessment): boolean {
  return state !== 'done' && !condition.unchanged;
}

/** A deployment's status as clients see it. The status holds no spec, and so no credentials. */
export function statusOf(view: View, deployment: Deployment): DeploymentStatus {
  const request = cloneRequestOf(deployment);
  if (request !== undefined && clonesAnything(view, request)) {
    const summary = `${request.from}: ${explainJobHold(view, request.from) ?? 'cloning its data'}`;
    return { ...deployment.status, progress: [{ name: request.from, summary, detail: '', warning: '' }] };
  }
  // A detached client stays until a rollback has restored the specs, because only then can it print what the rollback changes.
  const mayDetach = deployment.status.rollback?.restored !== false;
  const job = awaitedJob(view, deployment);
  if (job !== undefined) return { ...deployment.status, progress: [progressOfJob(job)], waiting: mayDetach };
  const dataWork = describeDataWork(view, deployment);
  if (dataWork !== undefined) {
    const { stack } = deployment.status;
    return {
      ...deployment.status,
      progress: [{ name: stack, summary: `${stack}: ${dataWork}`, detail: '', warning: '' }],
    };
  }
  const assessments = assess(view, deployment);
  if (assessments.length === 0) return deployment.status;
  // A detached client returns once `waiting` is true. Waiting for a network's removal does not count, because the client stays until the
  // services exist, and they need their networks first.
  const waiting = assessments.some(
    (one) => isOpen(one) && !(deployment.options.detach && one.condition.until === 'UNTIL_NETWORK_REMOVED'),
  );
  const routeWait = deployment.status.progress.filter(({ name }) => name === routeWaitName);
  return {
    ...deployment.status,
    progress: [...assessments.map(({ shown }) => shown), ...routeWait],
    waiting: waiting && mayDetach,
  };
}

/** What the current step does with data, if it keeps a checkpoint or replaces data. */
function describeDataWork(view: View, deployment: Deployment): string | undefined {
  const { action, dataChange } = { ...deployment.steps[0] };
  if (action === 'STEP_CHECKPOINT') return 'keeping a checkpoint';
  if (action !== 'STEP_PREPARE_DATA' && dataChange === undefined) return undefined;
  const restore = view.get('RESTORE', operationIdOf(deployment));
  // Until the restore has its turn, the stored progress says what it waits for.
  if (restore === undefined) return undefined;
  if (restore.status.phase === 'RESTORE_STOPPED') return 'replacing the data';
  if (isRollback(deployment)) return 'reading the checkpoint';
  if (dataChange === undefined) return 'checking the disk space';
  const names = dataChange.upgrades.map(({ to }) => to.spec.name);
  return names.length > 0 ? `dumping and loading ${names.join(', ')}` : 'copying the data';
}

function assessOne(view: View, deployment: Deployment, condition: WaitCondition): Assessment {
  const { id } = condition;
  switch (condition.until) {
    case 'UNTIL_STARTED':
      return assessService(view, deployment, condition, 'started');
    case 'UNTIL_HEALTHY':
      return assessService(view, deployment, condition, 'healthy');
    case 'UNTIL_COMPLETED':
      return assessService(view, deployment, condition, 'completed');
    case 'UNTIL_ANY_RUNNING':
      return assessRunning(view, deployment, condition);
    case 'UNTIL_REPLACED':
      return simple(condition, !hasOldTask(view, id), ['stopping its old tasks', 'replaced']);
    case 'UNTIL_PORTS_RELEASED':
      return simple(condition, hasReleasedPorts(view, id), ['releasing its ports', 'ports released']);
    case 'UNTIL_STOPPED': {
      const isPause = deployment.steps.some(({ dataChange }) => dataChange !== undefined);
      if (!isRelease(deployment) || isPause) return assessStop(view, condition);
      const running = view.tasksOfService(id).find((task) => !hasEnded(task));
      const isDone = running === undefined && hasReleasedPorts(view, id);
      return simple(
        condition,
        isDone,
        ['stopping before its successor starts', 'stopped'],
        whereIs(nodeOf(view, running)),
      );
    }
    case 'UNTIL_REMOVED': {
      const service = view.get('SERVICE', id);
      const running = view.tasksOfService(id).find((task) => !hasEnded(task));
      // The condition is also met by a service that still exists but is not being removed, because a rollback stops a service that has
      // anonymous volumes instead of removing it.
      return simple(
        condition,
        service?.removing !== true,
        ['being removed', service === undefined ? 'removed' : 'kept'],
        whereIs(nodeOf(view, running)),
      );
    }
    case 'UNTIL_NETWORK_REMOVED':
      return simple(condition, view.get('NETWORK', id) === undefined, ['being removed', 'removed']);
  }
}

/** Tells the failed tasks of a service that do not fail the deployment yet. */
export function excuseOf(deployment: Deployment, service: Service): (task: Task) => boolean {
  return (task) => isRetried(task, service, retriesUntilMsOf(deployment));
}

function assessRunning(view: View, deployment: Deployment, condition: WaitCondition): Assessment {
  const { startVersion } = deployment;
  const done = simple(condition, true, ['', 'running']);
  const service = view.get('SERVICE', condition.id);
  if (service === undefined || service.removing) return done;
  // Ignore tasks on nodes that are down, because they keep the last state that their node reported.
  const isAway = (task: Task): boolean => isActiveOnDownNode(task, (id) => view.get('NODE', id));
  const all = view.tasksOfService(service.id);
  const tasks = all.filter((task) => !isAway(task));
  const hasNewFailure = tasks.some((task) => hasFailed(task) && task.version > startVersion);
  const before = { ...service, version: hasNewFailure ? 0 : startVersion };
  const progress = judge(service, tasks, before, 'started', { isExcused: excuseOf(deployment, service) });
  const isUp = progress.running > 0 || tasks.some((task) => isActive(task) && task.status.state === 'RUNNING');
  // Repeating a deploy must not turn its failure into a success while the service runs only where its file forbids that.
  const serving = isJob(service.spec.mode) ? [] : tasks.filter(isServing);
  const isMisplaced = serving.length > 0 && serving.every((task) => lackingPlacementOf(nodeOf(view, task), service));
  if ((isUp && !isMisplaced) || progress.state === 'done' || progress.wanted === 0) return done;
  const detail = progress.detail || whereIs(nodeOf(view, all.find(isAway)));
  return {
    condition,
    state: hasNewFailure ? progress.state : 'working',
    problem: `the unchanged service ${progressProblem(service.spec, { ...progress, detail })}`,
    shown: { ...done.shown, summary: progressLine(service.spec, progress), detail },
    isUnplaced: progress.isUnplaced === true || !tasks.some(isActive),
    failedTask: progress.failedTask,
  };
}

function assessStop(view: View, condition: WaitCondition): Assessment {
  const { id, name } = condition;
  const { stopping, where, warning } = judgeStop(name, view.tasksOfService(id), (nodeId) => view.get('NODE', nodeId));
  const result = simple(condition, stopping.length === 0, ['stopping', 'stopped'], where);
  return { ...result, shown: { ...result.shown, warning } };
}

function assessService(view: View, deployment: Deployment, condition: WaitCondition, goal: Goal): Assessment {
  const { name } = condition;
  const expected = deployment.services.find((one) => one.name === name);
  const service = view.get('SERVICE', expected?.id ?? '');
  if (expected === undefined || service === undefined)
    return { ...simple(condition, false, ['missing', '']), state: 'failed', problem: `${name} was removed` };
  const [all, findNode] = [view.tasksOfService(service.id), (id: string) => view.get('NODE', id)];
  const tasks = judgedTasks(service, all, findNode);
  const { startVersion } = deployment;
  // Count failures from before the deployment only if there is also a new failure, because their cause may have been fixed.
  const hasNewFailure = tasks.some((task) => hasFailed(task) && task.version > startVersion);
  const since = expected.sinceVersion || deployment.version;
  const before = {
    ...service,
    version: hasNewFailure ? since : Math.max(since, startVersion),
    specVersion: expected.specVersion || deployment.version,
  };
  const isMixed = acceptsAnyVersion(deployment, service, tasks);
  // A run that the schedule starts during a deploy is not part of that deploy, so the job counts as still waiting for its time.
  const isScheduled = optionsOf(service).schedule !== undefined && isRelease(deployment);
  const judged = isScheduled ? { ...service, waits: true } : service;
  const judgeFor = (until: Goal, one = judged): Progress =>
    judge(isMixed ? ofAnyVersion(one) : one, tasks, before, until, {
      awaitsSlowStart: true,
      isExcused: excuseOf(deployment, service),
    });
  const progress = judgeFor(goal, mayMakeRoom(view, deployment) ? judged : withUnallocated(view, judged));
  const { state, detail, isUnplaced, failedTask } = progress;
  // Count only healthy tasks in the progress line, so that the count does not fall when a wait for health follows a wait for the start.
  const counted = goal === 'started' ? judgeFor('healthy') : progress;
  const { canary: _, ...withoutCanary } = counted;
  const shown = {
    name,
    summary: progressLine(service.spec, condition.unchanged ? withoutCanary : counted),
    detail: state === 'working' ? detail : '',
    warning:
      restartWarning(service, tasks) ??
      healthWarning(service, tasks) ??
      startWarning(service, tasks) ??
      (isMixed && goal !== 'completed' ? pauseWarning(service) : lostTaskWarning(service, all, findNode)),
  };
  const preparation = state === 'failed' ? undefined : preparationFor(service, view);
  // Only a deploy fails if a volume could not be prepared for replication, which moves it into the btrfs pool. A rollback or a start does
  // not retry that move.
  const isDeploy = isRelease(deployment) && !isRollback(deployment);
  // Wait while a volume is being prepared for replication. Report a failed preparation only once the service is healthy again, because the
  // preparation may have stopped its tasks.
  if (preparation !== undefined && (!preparation.hasFailed || (isDeploy && state === 'done'))) {
    const { message, hasFailed: isOver } = preparation;
    const problem = `${name}: ${message}`;
    const outcome = { state: isOver ? 'failed' : 'working', isPreparing: !isOver } as const;
    return { condition, ...outcome, problem, shown: isOver ? shown : { ...shown, summary: problem, detail: '' } };
  }
  const isPreparing = runsCanary(service);
  const [job] = state === 'working' && progress.waitsFor === undefined ? runningJobsOf(view, service) : [];
  const advice =
    job === undefined ? '' : `; the job was not stopped; if it hangs, end it with \`${commandToEnd(job)}\``;
  const problem = progressProblem(service.spec, progress) + advice;
  const rollbackJob = outcomeOf(deployment) === undefined ? undefined : job;
  const warning = shown.warning || (rollbackJob === undefined ? '' : describeJobWait(rollbackJob));
  const holds = { isPreparing, isHeld: awaitsRequests(service), rollbackJob };
  return { condition, state, problem, shown: { ...shown, warning }, isUnplaced, failedTask, ...holds };
}

/** Whether a later step may free the port or the address that a service with running tasks waits for. */
function mayMakeRoom(view: View, { steps }: Deployment): boolean {
  return steps.some(({ action, ids }) =>
    action === 'STEP_PRUNE'
      ? ids.some((id) => view.get('SERVICE', id) !== undefined)
      : action === 'STEP_APPLY' || action === 'STEP_RESTORE',
  );
}

/**
 * Whether a start or restart counts tasks of every version, because the service's update is paused and its replicas come back with the
 * version that they had. That ends when a task of the new version fails again.
 */
function acceptsAnyVersion(deployment: Deployment, service: Service, tasks: readonly Task[]): boolean {
  if (isRelease(deployment) || !isPaused(service) || isJob(service.spec.mode)) return false;
  return !tasks.some(
    (task) => hasFailed(task) && isUpToDate(task, service) && task.status.atMs > deployment.createdAtMs,
  );
}

function pauseWarning({ spec, update }: Service): string {
  return `${spec.name} keeps the versions that it ran, because its last update failed (${update.message})`;
}

function simple(
  condition: WaitCondition,
  isDone: boolean,
  [working, done]: readonly [string, string],
  detail = '',
): Assessment {
  const { name } = condition;
  return {
    condition,
    state: isDone ? 'done' : 'working',
    problem: `${name} is still ${working}${detail === '' ? '' : `: ${detail}`}`,
    shown: { name, summary: `${name}: ${isDone ? done : working}`, detail, warning: '' },
  };
}

function hasReleasedPorts(view: View, serviceId: string): boolean {
  const service = view.get('SERVICE', serviceId);
  return service === undefined || service.removing || !holdsOldPort(service);
}

function nodeOf(view: View, task: Task | undefined): Node | undefined {
  return view.get('NODE', task?.nodeId ?? '');
}

/**
 * A warning for a starting task that reports an error, for example because its node cannot set up a network, or because it listens on a
 * different port than its domain expects. Without it, logs would show no detail of the wait.
 */
function startWarning(service: Service, tasks: readonly Task[]): string | undefined {
  const stuck = tasks.find(
    (task) =>
      (task.status.state === 'PREPARING' || task.status.state === 'STARTING') &&
      task.status.error !== '' &&
      isActive(task) &&
      isUpToDate(task, service) &&
      !awaitsOtherPort(task, service),
  );
  return stuck && `${service.spec.name}: ${stuck.status.error}`;
}

/**
 * Whether a paused update may be tried again. While a replica is down, the same spec would only take the next one down. A failed migration
 * is retried in the slot that it left empty, before any other replica stops.
 */
export function isSafeToRetry(service: Service, tasks: readonly Task[]): boolean {
  if (tasks.some((task) => blocksSpec(task, service))) return true;
  const { spec } = service;
  const wanted = isGlobal(spec.mode) ? new Set(tasks.filter(isActive).map(slotOf)).size : spec.replicas;
  return new Set(tasks.filter(isServing).map(slotOf)).size >= wanted;
}
