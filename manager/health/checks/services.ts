import type { DomainRoute } from '../../../proto/gen/tallship/v1/DomainRoute.ts';
import { mentionsOf } from '../../../proto/model/health/faults/fault.ts';
import { updateFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { awaitsPredecessor, slotFaults, type SlotFault } from '../../../proto/model/health/slot-fault.ts';
import { tasksRemedy } from '../../../proto/model/health/task-advice.ts';
import { crashLoopFailuresMin } from '../../../proto/model/services/crash-loop.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { isGlobal, isJob, optionsOf, type Deployment, type Service, type Task } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { isWanted } from '../../../proto/model/services/task-state.ts';
import { hasFailed, isFrozen, isServing, slotOf } from '../../../proto/model/services/task-status.ts';
import { hasRecovered, isPaused } from '../../../proto/model/services/update-state.ts';
import {
  describeDeployCause,
  describeOutcome,
  isAutomaticRollback,
  isRelease,
  isRollback,
  isUndone,
  kindOf,
  outcomeOf,
  phaseOf,
} from '../../../proto/model/stacks/deployment.ts';
import { isVerifiedLate, lastRelease } from '../../deployments/index.ts';
import { isStandby, needsTasks } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { exitedServerOf } from './exited-server.ts';
import { downText } from './silent-proxies.ts';
import type { Present, Probes } from '../remedies/index.ts';
import { stepRecheckMs, taskStep, withStep } from '../remedies/ways.ts';
import {
  covered,
  endWithAdvice,
  flapMs,
  suggest,
  unknown,
  type Check,
  type Description,
  type Verdict,
} from '../check.ts';

export const serviceRemoved: Verdict = { state: 'removed', cause: 'the service was removed' };

export function serviceOf(view: View, id: string): Service | undefined {
  const service = view.get('SERVICE', id);
  return service === undefined || service.removing || optionsOf(service).oneOff ? undefined : service;
}

export function faultOf(view: View, service: Service, nowMs: number): SlotFault | undefined {
  const { id, spec } = service;
  const faults = slotFaults(view.tasksOfService(id), {
    nodeOf: (nodeId) => view.get('NODE', nodeId),
    nowMs,
    isJob: isJob(spec.mode),
  });
  return faults.find((fault) => !awaitsPredecessor(fault)) ?? exitedServerOf(view, service);
}

export const allServices = (view: View): string[] => view.list('SERVICE').map(({ id }) => id);

/** The subjects of a check that judges each service by its tasks. */
export const ofServiceTasks: Pick<Check, 'subjects' | 'affected'> = {
  subjects: allServices,
  affected: ({ kind, object }) => (kind === 'TASK' ? [object.serviceId] : kind === 'SERVICE' ? [object.id] : []),
};

/**
 * The start of a sentence about routes, such as `shop.test is` or `shop.test and 2 more domains are`. It says "routes" if any has a path.
 */
export function routesText(routes: readonly DomainRoute[]): string {
  const [first = '', second, ...rest] = routes.map(formatRoute);
  if (second === undefined) return `${first} is`;
  const noun = routes.every(({ path }) => path === '') ? 'domains' : 'routes';
  return `${first} and ${rest.length === 0 ? second : `${rest.length + 1} more ${noun}`} are`;
}

/**
 * Returns a suffix for a problem's title, such as `, so shop.test is down`. It is empty if the service has no domain, or a task still
 * serves.
 */
export function outageText(view: View, service: Service): string {
  const options = domainOf(service);
  const routes = options?.routes.filter((route) => needsTasks(view, route) && !isStandby(view, service, route)) ?? [];
  return routes.length === 0 || view.tasksOfService(service.id).some(isServing)
    ? ''
    : `, so ${routesText(routes)} ${downText(view, service)}`;
}

/** Whether a task was rejected, or failed before it had a container, as when its image cannot be pulled. */
function failedToStart({ status: { state, containerId, exitCode } }: Task): boolean {
  return state === 'REJECTED' || (state === 'FAILED' && containerId === '' && exitCode === undefined);
}

export const crashLoop: Check = {
  kind: 'crash-loop',
  // A crash loop may begin seconds before its cause is known, and a new spec, which resets the count of crashes, needs time to prove itself.
  delayMs: () => flapMs,
  listDelayMs: 0,
  ...ofServiceTasks,
  judge(view, id, { isOpen }) {
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    const { name, mode, replicas } = service.spec;
    if (service.stopped === true || (!isGlobal(mode) && replicas === 0))
      return { state: 'removed', cause: 'the service was stopped' };
    if (!isCrashing(view, service)) {
      const { running, completed } = view.taskCounts(service);
      const works = isOpen && running + completed > 0 && !hasCrashes(view.tasksOfService(id), 0);
      return works ? { state: 'ok', cause: 'its tasks no longer fail' } : covered;
    }
    const failed = view.tasksOfService(id).filter(hasFailed);
    const last = failed.toSorted((a, b) => a.status.atMs - b.status.atMs).at(-1);
    const cause = `a task failed ${crashLoopFailuresMin} or more times in a row${reasonText(last?.status)}`;
    const description = {
      object: name,
      title: `${isJob(mode) ? 'job' : 'service'} ${name} keeps failing${outageText(view, service)}`,
      ...taskStep(cause, { view, service, task: last }),
      serviceIds: [id],
      isCritical: true,
    };
    return { state: 'failing', description };
  },
};

/**
 * Whether a service is in a crash loop. The store's count covers only tasks that have not ended, so tasks that await the next attempt
 * in a final state are checked separately: those that failed to start, and those that the restart policy is going to replace.
 * A scheduled job is never in a crash loop, because each run counts its failures from zero. `tasks-failing` reports it across its runs.
 */
export function isCrashing(view: View, service: Service): boolean {
  if (optionsOf(service).schedule !== undefined) return false;
  if ((view.taskCounts(service).crashing ?? 0) > 0) return true;
  const tasks = view.tasksOfService(service.id);
  const { condition, maxAttempts } = service.spec.task.restart;
  const restarts = isJob(service.spec.mode)
    ? retriesJob(service, tasks)
    : condition !== 'RESTART_NONE' && maxAttempts === 0;
  const isRetried = restarts || tasks.some(failedToStart);
  return isRetried && hasCrashes(tasks, crashLoopFailuresMin);
}

/** Whether the restart policy allows another attempt after a job's newest task. */
function retriesJob({ spec, specVersion }: Service, tasks: readonly Task[]): boolean {
  const { condition, maxAttempts } = spec.task.restart;
  const newest = tasks.toSorted((a, b) => a.createdAtMs - b.createdAtMs).at(-1);
  if (newest?.specVersion !== specVersion || condition === 'RESTART_NONE') return false;
  return maxAttempts === 0 || newest.attemptsAtMs.length < maxAttempts;
}

/**
 * Whether the newest task of any slot has a crash count of at least `crashesMin`. The orchestrator clears that count once the task has run
 * stably. A paused or held task is in no crash loop, but has not recovered either.
 */
function hasCrashes(tasks: readonly Task[], crashesMin: number): boolean {
  const newest = new Map(tasks.toSorted((a, b) => a.createdAtMs - b.createdAtMs).map((task) => [slotOf(task), task]));
  return newest
    .values()
    .filter((task) => crashesMin === 0 || !isFrozen(task))
    .some((task) => isWanted(task) && (task.crashes ?? -1) >= crashesMin && task.status.state !== 'COMPLETE');
}

function reasonText(last: Task['status'] | undefined): string {
  const reason = last?.error || (last?.exitCode === undefined ? '' : `exit code ${last.exitCode}`);
  return reason === '' ? '' : `: ${reason}`;
}

function wasInterrupted(deployment: Deployment): boolean {
  return phaseOf(deployment) === 'PHASE_INTERRUPTED';
}

/** The newest deploy or rollback that has a result. A deploy that a later deployment has superseded has none. */
function lastResult(view: View, stack: string): Deployment | undefined {
  return view
    .lookup('DEPLOYMENT', 'stack', stack)
    .findLast(
      (one) => isRelease(one) && one.status.state !== 'DEPLOYMENT_RUNNING' && phaseOf(one) !== 'PHASE_SUPERSEDED',
    );
}

/** The entry of a failed deployment, without the remedies of its fault. */
function entryOf(deployment: Deployment, cause: string): Description {
  const { stack, error, rollback } = deployment.status;
  // The history has nothing of a deployment that failed before it changed a service.
  const remedy =
    deployment.recorded === '' ? suggest('stack status', stack) : suggest('stack history', '--no-trunc', stack);
  const { title } = describeOutcome(deployment);
  const mentions = [error, rollback?.error].flatMap((one) => mentionsOf(one?.fault));
  return { object: stack, title, cause, remedy, stack, mentions, sinceMs: deployment.updatedAtMs };
}

function withRemedy(deployment: Deployment, entry: Description, present: Present): Description {
  return withStep(entry, outcomeOf(deployment)?.fault, { ...present, deployment });
}

/** An interrupted deploy is a problem only if it did not reach every service. Otherwise the services' updates say whether the stack works. */
function judgeInterrupted(view: View, deployment: Deployment): Verdict {
  const { blamedServices } = deployment;
  if (blamedServices.length === 0) return { state: 'ok', cause: 'a later deploy has updated the stack' };
  const advice = `it did not reach ${blamedServices.join(', ')}; deploy again to finish the release, which overwrites that change`;
  const entry = entryOf(deployment, endWithAdvice(describeOutcome(deployment).message, advice));
  return { state: 'failing', description: withRemedy(deployment, entry, { view }) };
}

/** What the command that waited for a deployment has printed. After a successful rollback, which the title names, it says what serves now. */
function causeOf(view: View, deployment: Deployment): string {
  const { message, deployCause } = describeOutcome(deployment);
  if (deployCause === undefined) return message;
  const { stack, revision } = deployment.status;
  const newest = view.lookup('REVISION', 'stack', stack).at(-1)?.summary.revision ?? 0;
  const state =
    newest > revision
      ? `the stack has changed since the rollback to revision ${deployment.targetRevision}`
      : `the previous version (revision ${deployment.targetRevision}) serves`;
  const first = isUndone(deployment) ? `${state}, and the next successful deploy clears this problem` : message;
  return `${first}; ${describeDeployCause(deployCause)}`;
}

const servicesOf = (view: View, stack: string): Service[] =>
  view.list('SERVICE').filter((service) => !service.removing && stackOf(service.spec) === stack);

/**
 * The services that a failed deploy blames, if every one of them has since been updated or rolled back by a user, has completed the update
 * for which the deploy stopped waiting, or works again after a restore. Their updates then say whether the stack works.
 */
function changedBlamedServices(view: View, last: Deployment): Service[] | undefined {
  const { status, blamedServices, startVersion, version, updatedAtMs } = last;
  const names = new Set([...blamedServices, outcomeOf(last)?.service ?? '']);
  const blamed = servicesOf(view, status.stack).filter(({ spec }) => names.has(spec.name));
  // A user's rollback of a service ends a deploy that waits for it, so its spec can be older than the deploy's end.
  const isChanged = ({ specVersion, update: { state, failure, startedAtMs, completedAtMs } }: Service): boolean =>
    specVersion > (state.startsWith('ROLL') && !isRollback(last) ? startVersion : version) &&
    // An automatic rollback, which has a `failure`, may begin during the deploy and complete after it.
    Math.max(startedAtMs, failure === undefined ? completedAtMs : 0) > updatedAtMs;
  // A service that only waited for a restored one completes its update by itself.
  const isRestored = blamed.some((service) => hasRecovered(service, updatedAtMs));
  const hasMovedOn = (service: Service): boolean =>
    isChanged(service) ||
    hasCaughtUp(view, service, last) ||
    (isRestored && service.update.completedAtMs > updatedAtMs);
  return !isUndone(last) && blamed.length > 0 && blamed.every(hasMovedOn) ? blamed : undefined;
}

/** Whether a service that was only too late for a deploy or `stack rollback` has completed that update since, with working tasks. */
function hasCaughtUp(view: View, service: Service, deployment: Deployment): boolean {
  const { hadMoreSteps, version, updatedAtMs } = deployment;
  const { specVersion, update, spec } = service;
  // A service that is new, or that only lacked a replica, has no update that could complete.
  if (isVerifiedLate(view, deployment)) return specVersion <= version;
  // An automatic rollback follows a failed release, which stays a problem even if the rollback completes.
  if (hadMoreSteps === undefined || isAutomaticRollback(deployment) || isJob(spec.mode)) return false;
  // A rollback has no `succeeded`, and can complete without a working task.
  const isRolledBack = isRollback(deployment) && view.tasksOfService(service.id).some(isServing);
  const isCompleted = (update.state === 'UPDATE_COMPLETED' || isRolledBack) && update.completedAtMs > updatedAtMs;
  return specVersion <= version && isCompleted && isRepaired(service);
}

/** A deploy whose `late` services have completed their updates is a problem only if it had further steps. */
function judgeCaughtUp(view: View, deployment: Deployment, late: readonly Service[]): Verdict {
  const { status, hadMoreSteps, targetRevision } = deployment;
  const update = `the update of ${late.map(({ spec }) => spec.name).join(', ')}`;
  if (kindOf(deployment) === 'KIND_ROLLBACK') {
    if (!hadMoreSteps) return { state: 'ok', cause: `the rollback took effect after all: ${update} completed` };
    const cause = `${update} has completed since, but the rollback to revision ${targetRevision} stopped before its remaining steps`;
    const description = { ...entryOf(deployment, cause), remedy: suggest('stack status', status.stack) };
    return { state: 'failing', description };
  }
  if (!hadMoreSteps) return { state: 'ok', cause: `the release went live after all: ${update} completed` };
  const cause = `${update} has completed since, but the deploy stopped before its remaining steps; deploy again to finish the release`;
  // The remedies are those of services that were late, and these work by now.
  const plain = entryOf(deployment, cause);
  const description = withRemedy(deployment, plain, { view });
  return { state: 'failing', description: description.wait === undefined ? plain : description };
}

/** The services for which a deploy has failed, if it changed nothing and only found them down, although their revision had worked. */
function foundDown(view: View, deployment: Deployment): Service[] {
  const { stack, changes, revision } = deployment.status;
  if (changes.length > 0 || isRollback(deployment) || outcomeOf(deployment)?.code !== 'timeout') return [];
  const { summary } = { ...view.get('REVISION', `${stack}/${revision}`) };
  if (summary === undefined || !isVerified(summary)) return [];
  return servicesOf(view, stack).filter(({ spec }) => deployment.blamedServices.includes(spec.name));
}

/** Whether a task of the service has become ready after a time, and runs stably. */
function isBackSince(view: View, { id }: Service, sinceMs: number): boolean {
  const tasks = view.tasksOfService(id);
  return tasks.some((task) => isServing(task) && task.status.goodSinceMs > sinceMs) && !hasCrashes(tasks, 0);
}

function isRepaired({ update }: Service): boolean {
  const isRestored = update.state === 'ROLLBACK_COMPLETED' && update.failure === undefined;
  return (
    update.isRejected !== true && (isRestored || (update.state === 'UPDATE_COMPLETED' && update.succeeded === true))
  );
}

export const deployFailed = (probes: Probes): Check => ({
  kind: 'deploy-failed',
  subjects: (view) => view.list('DEPLOYMENT').map(({ status }) => status.stack),
  affected({ kind, action, object, previous }) {
    if (kind === 'DEPLOYMENT') return [object.status.stack];
    if (kind === 'TASK') {
      const isSame =
        object.status.state === previous?.status.state &&
        object.status.healthy === previous.status.healthy &&
        object.crashes === previous.crashes;
      return isSame ? [] : [stackOf(object) ?? []].flat();
    }
    if (kind !== 'SERVICE') return [];
    const isChanged = object.removing || action === 'removed' || object.specVersion !== previous?.specVersion;
    const { state, completedAtMs } = object.update;
    const hasProgressed = state !== previous?.update.state || completedAtMs !== previous.update.completedAtMs;
    return isChanged || hasProgressed ? [stackOf(object.spec) ?? []].flat() : [];
  },
  judge(view, stack, { isOpen, nowMs }) {
    const last = lastResult(view, stack);
    const outcome = last && outcomeOf(last);
    if (outcome === undefined && !isOpen) return unknown;
    if (servicesOf(view, stack).length === 0) return { state: 'removed', cause: 'the stack was removed' };
    if (last === undefined) return unknown;
    if (outcome === undefined) return { state: 'ok', cause: 'a later deploy or rollback succeeded' };
    if (wasInterrupted(last)) return judgeInterrupted(view, last);
    const down = foundDown(view, last);
    if (down.length > 0 && down.every((service) => isBackSince(view, service, last.updatedAtMs)))
      return { state: 'ok', cause: 'it changed nothing, and its services work again' };
    // Do not list that deploy again for a later outage, which has its own entries.
    if (down.length > 0 && !isOpen && nowMs > last.updatedAtMs + flapMs) return unknown;
    const blamed = changedBlamedServices(view, last);
    if (blamed?.every((service) => isRepaired(service) || hasCaughtUp(view, service, last))) {
      const late = blamed.filter((service) => hasCaughtUp(view, service, last));
      if (late.length > 0) return judgeCaughtUp(view, last, late);
      if (blamed.some((service) => hasRecovered(service, last.updatedAtMs)))
        return { state: 'ok', cause: 'its services work on the restored data' };
      return { state: 'ok', cause: 'a later update or rollback of its services completed' };
    }
    // A later deploy overwrites the update that has cleared the failure, and has its own entries.
    const isFollowed = blamed !== undefined || lastRelease(view, stack)?.id !== last.id;
    if (isFollowed && !isOpen) return unknown;
    const isHarmless = isUndone(last);
    const description = { ...withRemedy(last, entryOf(last, causeOf(view, last)), { view, probes }), isHarmless };
    return { state: 'failing', description, ...(!isHarmless && { expiresAtMs: nowMs + stepRecheckMs }) };
  },
});

/** Detects a failed rolling update that no deploy waits for, as after `service update` or `stack deploy --detach`. */
export const updateFailed: Check = {
  kind: 'update-failed',
  subjects: allServices,
  affected({ kind, object }, view) {
    if (kind === 'SERVICE') return [object.id];
    if (kind === 'TASK')
      return view.get('SERVICE', object.serviceId)?.update.state === 'UPDATE_PAUSED' ? [object.serviceId] : [];
    if (kind !== 'DEPLOYMENT' || object.status.state === 'DEPLOYMENT_RUNNING') return [];
    return servicesOf(view, object.status.stack).map(({ id }) => id);
  },
  judge(view, id) {
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    const { state, message, failure } = service.update;
    const cause = isPaused(state) ? message : failure;
    if (cause === undefined) {
      const isDone = state === 'UPDATE_COMPLETED' || state === 'ROLLBACK_COMPLETED';
      return isDone ? { state: 'ok', cause: 'a later update or rollback completed' } : unknown;
    }
    if (isReportedByDeploy(view, service)) return unknown;
    const { name } = service.spec;
    const title = `the update of service ${name} failed`;
    const entry = { object: name, title, cause, remedy: tasksRemedy(name), serviceIds: [id] };
    return { state: 'failing', description: withStep(entry, updateFaultOf(service.update), { view, service }) };
  },
};

function isReportedByDeploy(view: View, service: Service): boolean {
  const stack = stackOf(service.spec);
  if (stack === undefined) return false;
  if (view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stack)) return true;
  const last = lastResult(view, stack);
  if (last === undefined || wasInterrupted(last)) return false;
  const blamed = changedBlamedServices(view, last);
  if (blamed?.some(({ id }) => id === service.id)) return false;
  // A deploy that changed nothing, or whose release went live after all, has no entry that could report a later update.
  if (foundDown(view, last).length > 0 && service.update.startedAtMs > last.updatedAtMs) return false;
  if (blamed && last.hadMoreSteps === false && service.update.startedAtMs > last.updatedAtMs) return false;
  // A paused update stays failed, so it needs an entry unless the stack's last deploy has failed on it.
  const isOfFailure = outcomeOf(last) !== undefined && last.updatedAtMs >= service.update.startedAtMs;
  if (isPaused(service.update.state) && service.stopped !== true) return isOfFailure;
  // The stack's last deploy has already reported on the update if that deploy failed, or if it waited for its services and succeeded after
  // the update began.
  return outcomeOf(last) !== undefined || (!last.options.detach && last.updatedAtMs > service.update.startedAtMs);
}
