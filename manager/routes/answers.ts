/** Pure functions that compare what a release answers to the proxies' probes with what the release before it answered. */
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { label, readLabel } from '../../proto/model/labels/table.ts';
import type { IngressNodeState } from '../../proto/model/routes/ingress-nodes.ts';
import { failingStatuses } from '../../proto/model/routes/request-stats.ts';

/** Whether some task answers the probe of a route with a page, or with a redirect that leaves the route. */
export function isAnswered(route: string, proxies: readonly IngressNodeState[]): boolean {
  return proxies.some(({ status }) => status.tasks?.answers?.goodRoutes.includes(route));
}

/**
 * Why a route's visitors get only server errors, and which proxies report that. Undefined unless each of the `tasks` answers the route's
 * probe with such an error, and no visitor is served.
 */
export function serverErrorOf(
  { spec }: Service,
  tasks: readonly Task[],
  route: string,
  statuses: ReadonlyMap<string, ProxyStatus>,
): { readonly error: string; readonly nodeIds: readonly string[] } | undefined {
  if (statuses.values().some((status) => status.tasks?.servedRoutes.includes(route))) return undefined;
  const errors = [...statuses]
    .flatMap(([nodeId, status]) => status.tasks?.answers?.bad.map((answer) => ({ ...answer, nodeId })) ?? [])
    .filter(
      (one) =>
        one.route === route &&
        failingStatuses.has(one.status) &&
        one.status !== readLabel(spec.labels, label.expectStatus) &&
        tasks.some(({ id }) => id === one.taskId),
    );
  const [first] = errors;
  if (first === undefined || new Set(errors.map(({ taskId }) => taskId)).size < tasks.length) return undefined;
  return { error: first.reason, nodeIds: [...new Set(errors.map(({ nodeId }) => nodeId))] };
}

/**
 * Returns what a task answers on a route instead of a page, unless the service's label expects that status. The answer is a fault only if
 * the route `isAnswered` before the release, because some apps always answer 401 or 404.
 */
export function badAnswerOf(
  { spec }: Service,
  task: Task,
  route: string,
  proxies: readonly IngressNodeState[],
): string | undefined {
  const expected = readLabel(spec.labels, label.expectStatus);
  const answer = proxies
    .flatMap(({ status }) => status.tasks?.answers?.bad ?? [])
    .find((one) => one.taskId === task.id && one.route === route && one.status !== expected);
  if (answer === undefined) return undefined;
  const advice = `; if that is intended, set the label ${label.expectStatus.key} to ${answer.status}`;
  return `${answer.reason}, but the previous release answered properly${answer.status >= 400 && answer.status < 500 ? advice : ''}`;
}
