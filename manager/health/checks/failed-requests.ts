/** Tells from a service's counts how its requests fail, and on which tasks. */
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { expectsUnanswered, withoutUnanswered } from '../../../proto/model/health/request-health.ts';
import { isUpToDate, type Service } from '../../../proto/model/index.ts';
import { countOfTasks, type RequestHistory, type RouteFault } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';

/** How the proxies of every version end their reason for failed requests, whose two kinds they do not tell apart. */
const eitherWay = 'with a 5xx status or without a response';
/** The requests of this last period tell how a route fails. */
export const recentMs = 30_000;

export function areMostlyUnanswered({ errors, unanswered = 0 }: RequestCounts): boolean {
  return 2 * unanswered > errors;
}

/** Words a route's fault as the counts show it. Returns undefined if the proxies have not found the fault by failed requests. */
export function refineFault(
  history: RequestHistory,
  { id, spec }: Service,
  { error, taskIds }: RouteFault,
  nowMs: number,
): { readonly error: string; readonly hangs: boolean } | undefined {
  if (!error.includes(eitherWay)) return undefined;
  const all = countOfTasks(history.reports(id, nowMs - recentMs), (taskId) => taskIds?.includes(taskId) ?? true);
  const counts = expectsUnanswered(spec.labels) ? withoutUnanswered(all) : all;
  if (areMostlyUnanswered(counts)) return { error: error.replace(eitherWay, 'without a response'), hangs: true };
  const areAnswered = counts.errors > 0 && counts.unanswered === undefined && counts.abandoned === undefined;
  return { error: areAnswered ? error.replace(eitherWay, 'with a 5xx status') : error, hangs: false };
}

/** The IDs of the tasks that have failed a request since a time. If an update in doubt has most failures, only its new tasks count. */
export function failedTasksSince(view: View, history: RequestHistory, service: Service, sinceMs: number): string[] {
  const reports = history.reports(service.id, sinceMs);
  const counted = reports.flatMap(({ tasks }) => Object.entries(tasks));
  const failed = [...new Set(counted.flatMap(([id, { errors }]) => (errors > 0 ? id : [])))];
  const doubted = doubtedTasks(view, service, failed);
  if (doubted.length === 0) return failed;
  const { errors } = countOfTasks(reports, (id) => doubted.includes(id));
  return 2 * errors > countOfTasks(reports, () => true).errors ? doubted : failed;
}

/** Those of the tasks that belong to a running update which waits because of their requests or probes. */
export function doubtedTasks(view: View, service: Service, taskIds: readonly string[]): string[] {
  const { state, doubt, canary, message } = service.update;
  // While the proxies report a new task as failing, the update has a message in place of its doubt. A canary always has a message.
  if (state !== 'UPDATING' || (doubt === undefined && (canary !== undefined || message === ''))) return [];
  return taskIds.filter((id) => {
    const task = view.get('TASK', id);
    return task !== undefined && isUpToDate(task, service);
  });
}
