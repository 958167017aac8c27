/** Tells which release of a service has got the requests of an incident. */
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { isFinal, isUpToDate, type Service, type Task } from '../../../proto/model/index.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { countOfTasks, type RequestHistory } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';

/** Whether a serving task that has started since a time has failed a request, which may have been while older tasks still served. */
export function haveNewTasksFailed(view: View, history: RequestHistory, serviceId: string, sinceMs: number): boolean {
  const tasks = view.tasksOfService(serviceId).filter((task) => isServing(task) && task.status.goodSinceMs > sinceMs);
  return countOfTasks(history.reports(serviceId, sinceMs), (id) => tasks.some((task) => task.id === id)).errors > 0;
}

/** The time from which the reports hold only requests to the service's present tasks. */
export function replacedAtMs(view: View, serviceId: string): number {
  const serving = view.tasksOfService(serviceId).filter(isServing);
  return serving.reduce((first, { status }) => Math.min(first, status.goodSinceMs), Infinity) + reportPeriodMs;
}

/**
 * The time from which the reports hold only requests to the present release, or 0 if no other release can have caused an incident that began
 * at `startMs`. The present release has either taken over since then, or was kept or restored when a release that served at that time
 * was rolled back.
 */
export function releasedAtMs(view: View, service: Service, startMs: number): number {
  const tasks = view.tasksOfService(service.id);
  const serving = tasks.filter(isServing);
  if (serving.length === 0) return 0;
  const version = serving.reduce((first, { specVersion }) => Math.min(first, specVersion), Infinity);
  const replacedMs = replacedAtMs(view, service.id);
  const marginMs = 2 * reportPeriodMs;
  // A task that is still stopping ended, as far as requests go, when it was told to stop.
  const endMsOf = ({ status, updatedAtMs }: Task): number => (isFinal(status.state) ? status.atMs : updatedAtMs);
  // Count the present release's ended tasks too, because a release that is rolled back may have replaced all of them.
  const firstVersion = Math.min(
    version,
    ...tasks.flatMap((task) => (isUpToDate(task, service) ? task.specVersion : [])),
  );
  const withdrawn = tasks.filter((task) => task.specVersion > firstVersion && !isUpToDate(task, service));
  const servedAtStart = (task: Task): boolean =>
    task.status.goodSinceMs > 0 && task.status.goodSinceMs <= startMs + marginMs && endMsOf(task) >= startMs;
  const isRolledBack = withdrawn.some(servedAtStart) && serving.every((task) => isUpToDate(task, service));
  const earlier = replacedMs > startMs + marginMs ? tasks.filter(({ specVersion }) => specVersion < version) : [];
  const others = isRolledBack ? withdrawn : earlier;
  // Allow for two more reports after a task's end, because the proxies need a moment to drop the task and to finish its open requests.
  return others.length === 0 ? 0 : others.reduce((last, task) => Math.max(last, endMsOf(task) + marginMs), replacedMs);
}
