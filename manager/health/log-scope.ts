/** Chooses the tasks and the time from which `tsctl` may quote a log line for an entry. */
import type { LogScope } from '../../proto/gen/tallship/v1/LogScope.ts';
import type { ServiceLog } from '../../proto/gen/tallship/v1/ServiceLog.ts';
import { isFinal, isJob, isUpToDate, type Service, type Task } from '../../proto/model/index.ts';
import { isServing } from '../../proto/model/services/task-status.ts';
import { hasSameRuntime } from '../../proto/model/services/up-to-date.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import type { View } from '../store/index.ts';
import type { Description } from './check.ts';

/** A running service's lines count from this long before its entry began, because a fault is seen only after it has lasted. */
const serviceLeadMs = 60_000;
/** A task's lines count from this long before it failed, because its health check may have to fail several times. */
const taskLeadMs = 5 * 60_000;
const tasksMax = 100;
const dependenciesMax = 6;

/** `sinceMs` is when the entry began. */
export function logScopeOf(
  view: View,
  { logSource, suspectTaskIds = [], insteadOfLog }: Pick<Description, 'logSource' | 'suspectTaskIds' | 'insteadOfLog'>,
  sinceMs: number,
): LogScope | undefined {
  if (logSource === undefined) return undefined;
  const service = view.get('SERVICE', logSource);
  if (service === undefined) return { taskIds: [logSource], sinceMs: faultStartOf(view, logSource, sinceMs) };
  // An application that hangs seldom logs anything, so an error from before the entry is probably about another fault.
  const hangs = insteadOfLog !== undefined;
  const fromMs = Math.floor(hangs ? sinceMs : sinceMs - serviceLeadMs);
  const tasks = tasksOfLiveReleases(view, service).filter(
    ({ status }) => !isFinal(status.state) || status.atMs >= fromMs,
  );
  const suspects = tasks.filter(({ id }) => suspectTaskIds.includes(id));
  const chosen = (suspects.length > 0 ? suspects : tasks).toSorted((a, b) => b.createdAtMs - a.createdAtMs);
  return { taskIds: chosen.slice(0, tasksMax).map(({ id }) => id), sinceMs: fromMs };
}

/**
 * The services whose logs may have the cause of an entry about a running service. They are of its own stack, so whoever may read the entry
 * may know of them.
 */
export function loggingDependenciesOf(view: View, { logSource = '', dependencyIds = [] }: Description): Service[] {
  const client = view.get('SERVICE', logSource);
  const stack = client && stackOf(client.spec);
  return dependencyIds
    .flatMap((id) => view.get('SERVICE', id) ?? [])
    .filter(({ spec }) => stack !== undefined && stackOf(spec) === stack)
    .slice(0, dependenciesMax);
}

export function dependencyLogsOf(view: View, description: Description, sinceMs: number): ServiceLog[] {
  return loggingDependenciesOf(view, description).flatMap(({ id, spec }) => {
    const scope = logScopeOf(view, { logSource: id }, sinceMs);
    return scope === undefined ? [] : { serviceId: id, serviceName: spec.name, scope };
  });
}

/** The time from which a task's log is about its fault. That is the whole log for a job's run, and for a task that never worked. */
function faultStartOf(view: View, taskId: string, sinceMs: number): number {
  const task = view.get('TASK', taskId);
  const service = task && view.get('SERVICE', task.serviceId);
  if (task === undefined || service === undefined || isJob(service.spec.mode) || task.status.goodSinceMs === 0)
    return 0;
  return Math.floor(Math.min(sinceMs, isFinal(task.status.state) ? task.status.atMs : sinceMs) - taskLeadMs);
}

/** The tasks of the releases that serve, or else of the service's current release. */
function tasksOfLiveReleases(view: View, service: Service): Task[] {
  const tasks = view.tasksOfService(service.id);
  const releases = [...new Map(tasks.filter(isServing).map(({ specVersion, spec }) => [specVersion, spec])).values()];
  return tasks.filter((task) =>
    releases.length > 0 ? releases.some((spec) => hasSameRuntime(task.spec, spec)) : isUpToDate(task, service),
  );
}
