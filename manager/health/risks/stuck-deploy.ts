/** Detects a service for which a deploy or an update waits without any progress. The deploy itself fails only at its timeout. */
import type { FaultKind } from '../../../proto/model/health/faults/fault.ts';
import { taskFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { logsRemedy } from '../../../proto/model/health/task-advice.ts';
import type { Deployment, Service, Task } from '../../../proto/model/index.ts';
import { judge, progressProblem } from '../../../proto/model/services/convergence.ts';
import { doubtMsMax } from '../../../proto/model/services/release-watch.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { isRelease } from '../../../proto/model/stacks/deployment.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { assess, awaitedJob, isOpen } from '../../deployments/index.ts';
import { isWatchingRequests } from '../../orchestrator/index.ts';
import { describeJobWait, isJobTask, type View } from '../../store/index.ts';
import { need, suggest, unknown, type Check, type Description, type Verdict } from '../check.ts';
import { allServices, serviceRemoved } from '../checks/services.ts';
import type { Facts } from '../facts/index.ts';
import { isFirstAttempt, stageOf } from '../facts/progress.ts';
import { minuteMs, risk, riskDelays } from './risk.ts';

/** The faults of a started task that its status shows, and its log does not. */
const unlogged: ReadonlySet<FaultKind | undefined> = new Set(['port-wrong', 'paused', 'held', 'check-cannot-run']);
/** How long a service may make no progress, in addition to the waits that its spec asks for. */
const stalledMs = minuteMs;
/** The additional time for a pull, which reports no progress. */
const pullMs = 2 * minuteMs;
/** The additional time for a job, unless an earlier run suggests more. */
const jobMsMin = minuteMs;
/** Docker's default time between health checks. */
const checkIntervalMs = 30_000;

const notWaiting: Verdict = { state: 'ok', cause: 'nothing waits for the service any more' };

export function deployStuck({ progress, startedAtMs }: Facts): Check {
  return {
    ...riskDelays,
    kind: 'deploy-stuck',
    listDelayMs: 0,
    subjects: allServices,
    affected({ kind, object }, view) {
      if (kind === 'DEPLOYMENT') return view.lookup('SERVICE', 'stack', object.status.stack).map(({ id }) => id);
      return kind === 'TASK' ? [object.serviceId] : kind === 'SERVICE' ? [object.id] : [];
    },
    judge(view, id, { nowMs }) {
      const service = view.get('SERVICE', id);
      const deployment = service && deploymentOf(view, service);
      if (service === undefined) return serviceRemoved;
      if (deployment === undefined && !isUpdating(service)) return notWaiting;
      if (isWatchingRequests(service)) return { state: 'ok', cause: 'the update watches the requests' };
      const tasks = view.tasksOfService(id);
      const storedMs = tasks.filter(isFirstAttempt).flatMap(({ createdAtMs, status }) => [createdAtMs, status.atMs]);
      // A status also changes without progress, so its time counts only for what this leader has not seen itself.
      const progressMs = progress.atMsOf(id) ?? Math.min(Math.max(0, ...storedMs), startedAtMs);
      const sinceMs = Math.min(
        nowMs,
        Math.max(deployment?.stepStartedAtMs ?? 0, service.update.startedAtMs, progressMs),
      );
      const dueMs = sinceMs + stalledMs + expectedMs(view, service, tasks);
      if (nowMs < dueMs)
        return {
          ...(sinceMs > startedAtMs ? { state: 'ok', cause: 'it makes progress' } : unknown),
          expiresAtMs: dueMs,
        };
      const cause = (deployment && waitOf(view, deployment, service)) ?? updateWaitOf(service, tasks);
      if (cause === undefined) return notWaiting;
      const { name } = service.spec;
      return risk({
        object: name,
        title: `the ${deployment === undefined ? 'update' : 'deploy'} of service ${name} makes no progress`,
        cause,
        ...adviceOf(view, service, tasks),
        needs: [need('tasks', id), need('runs', id)],
        serviceIds: [id],
        sinceMs,
      });
    },
  };
}

/** The running deploy or rollback of the service's stack. */
function deploymentOf(view: View, { spec }: Service): Deployment | undefined {
  const stack = stackOf(spec);
  return view.lookup('DEPLOYMENT', 'running').find((one) => one.status.stack === stack && isRelease(one));
}

function isUpdating({ update, removing, stopped }: Service): boolean {
  return !removing && stopped !== true && (update.state === 'UPDATING' || update.state === 'ROLLING_BACK');
}

/** How long the service's tasks may stay as they are in an ordinary deploy. */
function expectedMs(view: View, service: Service, tasks: readonly Task[]): number {
  const { update, rollback = update } = service.spec;
  const { delayMs, monitorMs = 0 } = service.update.state === 'ROLLING_BACK' ? rollback : update;
  const pauseMs = isUpdating(service) ? delayMs + monitorMs : 0;
  const runsMs = tasks.flatMap(({ createdAtMs, status }) =>
    status.state === 'COMPLETE' ? status.atMs - createdAtMs : [],
  );
  const ofTask = (task: Task): number => {
    const { healthCheck, stopGraceMs = 0 } = task.spec.container;
    const { error } = task.status;
    const state = stageOf(task);
    if (!isActive(task)) return state === 'RUNNING' || state === 'STARTING' ? stopGraceMs : 0;
    if (state === 'PREPARING') return error === '' ? pullMs : 0;
    if (state === 'RUNNING') return isJobTask(view, service, task) ? Math.max(jobMsMin, 2 * Math.max(...runsMs)) : 0;
    if (state !== 'STARTING') return 0;
    if (healthCheck !== undefined) return healthCheck.startPeriodMs + (healthCheck.intervalMs || checkIntervalMs);
    // Only the agent knows the start period of an image's own health check, so wait for its verdict.
    return error === '' ? Infinity : checkIntervalMs;
  };
  // An update with a canary does not say when it watches the requests.
  const watchMs = service.update.state === 'UPDATING' && service.update.canary?.startedAtMs ? doubtMsMax : 0;
  return pauseMs + watchMs + Math.max(0, ...tasks.map(ofTask));
}

/** Why the deployment's current step waits for the service, in the words of the error that its timeout would give. */
function waitOf(view: View, deployment: Deployment, { id, spec }: Service): string | undefined {
  const job = awaitedJob(view, deployment);
  if (job !== undefined) return job.serviceId === id ? describeJobWait(job) : undefined;
  const own = assess(view, deployment).find((one) => one.condition.name === spec.name && isOpen(one));
  return own?.isPreparing === true ? undefined : own?.problem;
}

/** Why an update has not ended. No deploy waits for it after `service update` or `stack deploy --detach`. */
function updateWaitOf(service: Service, tasks: readonly Task[]): string | undefined {
  const { canary } = service.update;
  if (!isUpdating(service) || (canary?.state === 'CANARY_RUNNING' && canary.startedAtMs !== 0)) return undefined;
  const progress = judge(service, tasks, service, 'healthy', { awaitsSlowStart: true });
  return progress.state === 'working' && progress.detail !== '' ? progressProblem(service.spec, progress) : undefined;
}

/**
 * A task's log has the cause only if the task has a container, and if the application is what holds it up. A wrong port, a paused container
 * and a health check that cannot run show only in the task's status.
 */
function adviceOf(view: View, service: Service, tasks: readonly Task[]): Pick<Description, 'remedy' | 'logSource'> {
  const { name } = service.spec;
  const isAwaited = (task: Task): boolean =>
    stageOf(task) === 'STARTING' || (stageOf(task) === 'RUNNING' && isJobTask(view, service, task));
  const started = tasks.find((task) => isActive(task) && task.status.containerId !== '' && isAwaited(task));
  return started === undefined || unlogged.has(taskFaultOf(started.status)?.kind)
    ? { remedy: suggest('service ps', '--no-trunc', name) }
    : { remedy: logsRemedy(name), logSource: started.id };
}
