/** Tells from a service's counts how its requests fail, and on which tasks. */
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  errorMargin,
  expectsUnanswered,
  isFailing,
  withoutUnanswered,
} from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { raisesDoubt } from '../../../proto/model/health/verdict.ts';
import { isUpToDate, type Service } from '../../../proto/model/index.ts';
import { versionsOf } from '../../orchestrator/index.ts';
import { countOfTasks, type RequestHistory, type RouteFault } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import type { Description } from '../check.ts';

/** The requests of this last period tell how a route fails. */
export const recentMs = 30_000;

export function areMostlyUnanswered({ errors, unanswered = 0 }: RequestCounts): boolean {
  return 2 * unanswered > errors;
}

/** Words a fault that the proxies have found by failed requests, whose two kinds only the counts tell apart. */
export function refineFault(
  history: RequestHistory,
  { id, spec }: Service,
  { error, taskIds, ofRequests }: RouteFault,
  nowMs: number,
): { readonly error: string; readonly hangs: boolean } | undefined {
  if (ofRequests === undefined) return undefined;
  const all = countOfTasks(history.reports(id, nowMs - recentMs), (taskId) => taskIds?.includes(taskId) ?? true);
  const counts = expectsUnanswered(spec.labels) ? withoutUnanswered(all) : all;
  if (areMostlyUnanswered(counts))
    return { error: `${ofRequests.prefix}many requests end without a response`, hangs: true };
  const areAnswered = counts.errors > 0 && counts.unanswered === undefined && counts.abandoned === undefined;
  return { error: areAnswered ? `${ofRequests.prefix}many requests end with a 5xx status` : error, hangs: false };
}

/** Whether the proxies avoid a fault's tasks, and the other tasks serve the visitors. */
export function isConfined(
  history: RequestHistory,
  { id, spec }: Service,
  { isAvoided, taskIds = [] }: RouteFault,
  nowMs: number,
): boolean {
  if (isAvoided !== true) return false;
  const others = countOfTasks(history.reports(id, nowMs - recentMs), (taskId) => !taskIds.includes(taskId));
  return !isFailing(expectsUnanswered(spec.labels) ? withoutUnanswered(others) : others);
}

/** For how long every proxy's reports have had mostly failed requests, up to the latest report. */
export function outageMsOf(history: RequestHistory, serviceId: string): number {
  const reports = history.reports(serviceId, 0).filter(({ counts }) => counts.requests > 0);
  const failed = reports.slice(reports.findLastIndex(({ counts }) => 2 * counts.errors <= counts.requests) + 1);
  const [first, last] = [failed[0], failed.at(-1)];
  return first && last ? last.atMs - first.atMs + reportPeriodMs : 0;
}

/** The tasks that have failed a request since a time. If an update in doubt has most failures, only its new tasks count. */
export function suspectsSince(
  view: View,
  history: RequestHistory,
  service: Service,
  sinceMs: number,
): Pick<Description, 'updateDoubt'> & { readonly suspectTaskIds: readonly string[] } {
  const reports = history.reports(service.id, sinceMs);
  const counted = reports.flatMap(({ tasks }) => Object.entries(tasks));
  const failed = [...new Set(counted.flatMap(([id, { errors }]) => (errors > 0 ? id : [])))];
  if (service.update.state !== 'UPDATING') return { suspectTaskIds: failed };
  const isNew = (id: string): boolean => isNewTask(view, service, id);
  const candidate = countOfTasks(reports, isNew);
  const previous = versionsOf((service.previousSpec ?? service.spec).task, view.tasksOfService(service.id));
  const isPrevious = (id: string): boolean => !isNew(id) && previous.has(view.get('TASK', id)?.specVersion ?? -1);
  const reference = countOfTasks(history.reports(service.id, 0), isPrevious);
  // The update stores no doubt while it gives a failing task time to start.
  const isWorse = reference.requests > 0 && raisesDoubt(candidate, reference, errorMargin);
  const updateDoubt = service.update.doubt ?? (isWorse ? { measure: 'errors', candidate, reference } : undefined);
  return updateDoubt !== undefined && 2 * candidate.errors > countOfTasks(reports, () => true).errors
    ? { suspectTaskIds: failed.filter(isNew), updateDoubt }
    : { suspectTaskIds: failed };
}

export function isNewTask(view: View, service: Service, taskId: string): boolean {
  const task = view.get('TASK', taskId);
  return task !== undefined && isUpToDate(task, service);
}
