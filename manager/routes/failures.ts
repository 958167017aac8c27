/**
 * Pure functions that find the route faults which fail a deploy or rollback. Those are the faults that every proxy reports, because a fault
 * that only some proxies see may be caused by their hosts.
 */
import type { Input } from '../../proto/base/index.ts';
import type { ReleaseBaseline } from '../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { TaskFault } from '../../proto/gen/tallship/v1/TaskFault.ts';
import { formatRoute } from '../../proto/model/routes/domain-name.ts';
import { optionsOf, type Service, type Task } from '../../proto/model/index.ts';
import type { IngressNodeState } from '../../proto/model/routes/ingress-nodes.ts';
import { failedRequestsMin } from '../../proto/model/routes/request-stats.ts';
import { activeRoutes, releaseOf } from '../../proto/model/routes/routes.ts';
import { isServing } from '../../proto/model/services/task-status.ts';
import type { View } from '../store/index.ts';
import { badAnswerOf, isAnswered } from './answers.ts';
import { countTasks, judgeReports, needsTasks } from './health.ts';
import { isStandby } from './served.ts';

export interface Proxies {
  /** Announces the proxies' reports. */
  readonly changes?: Input;
  nodes(): readonly IngressNodeState[];
}

export function liveProxies(view: View, proxies: Proxies | undefined): IngressNodeState[] {
  return proxies?.nodes().filter(({ nodeId }) => view.get('NODE', nodeId)?.status.state !== 'DOWN') ?? [];
}

/** Whether a proxy has reported on the newest configuration, or has an error that keeps it from doing so. */
export function hasReported({ current, status }: IngressNodeState): boolean {
  return status.error !== '' || (current && status.serving);
}

/**
 * Whether a proxy has yet to report the result of its probe for one of the tasks. For a task that hangs, that takes two timeouts of the
 * probe.
 */
export function awaitsVerdict(tasks: readonly Task[], proxies: readonly IngressNodeState[]): boolean {
  const newIds = new Set(proxies.flatMap(({ status }) => status.tasks?.newTaskIds ?? []));
  return tasks.some(({ id }) => newIds.has(id));
}

/**
 * Returns why a task fails its probe or drops requests on a route, if it does. One proxy's report is enough. Dropped requests are added up,
 * because clients are spread over tasks and proxies.
 */
function flawOf(task: Task, route: string, proxies: readonly IngressNodeState[]): string | undefined {
  const ofRoute = (list: 'flaws' | 'drops'): TaskFault[] =>
    proxies.flatMap(({ status }) => status.tasks?.[list] ?? []).filter(({ routes }) => routes.includes(route));
  const drops = ofRoute('drops');
  const isDropping = drops.reduce((sum, { failedRequests }) => sum + failedRequests, 0) >= failedRequestsMin;
  return [...ofRoute('flaws'), ...(isDropping ? drops : [])].find(({ taskId }) => taskId === task.id)?.reason;
}

export interface RouteCheck {
  /** The route, as `HOST[/PATH]`. */
  readonly route: string;
  /** Whether this service serves the route, and the route is not down. */
  readonly works: boolean;
  /** Whether the route is down for some proxies, or no proxy that could confirm that it works has reported yet. */
  readonly isDoubtful: boolean;
  /** Why the route is down, if it is down for all proxies. */
  readonly cause: string | undefined;
  /** The reason, if one of the route's tasks fails the probe or drops requests. */
  readonly flaw: string | undefined;
  /** Whether some task answers the probe with a page. */
  readonly isAnswered: boolean;
  /** What one of the route's tasks answers instead of a page, if one does. */
  readonly badAnswer: string | undefined;
  readonly isUnreachable: boolean;
  /** Why the route `isDoubtful`. */
  readonly doubt: string;
  /** Whether visitors are meant to reach the tasks. That is not so in maintenance, or if the service is stopped or scaled to 0. */
  readonly isInService: boolean;
}

/** Checks each route that the service's tasks answer, or will answer after maintenance or after taking it over from another service. */
export function checkRoutes(view: View, service: Service, proxies: readonly IngressNodeState[]): RouteCheck[] {
  const statuses = new Map(proxies.map(({ nodeId, status }) => [nodeId, status]));
  const { readyTasks, desiredTasks } = countTasks(view, service);
  const tasks = view.tasksOfService(service.id).filter(isServing);
  const witnesses = proxies.filter(
    (one) => one.status.error === '' && hasReported(one) && !awaitsVerdict(tasks, [one]),
  );
  return activeRoutes([service])
    .filter((route) => route.isRetained !== true && route.redirectTo === undefined)
    .map((route) => {
      const fault = judgeReports(view, service, route, statuses, { includesTasks: true });
      const isReporting = ({ nodeId, status }: IngressNodeState): boolean =>
        fault?.nodeIds?.includes(nodeId) ?? (status.tasks !== undefined && service.id in status.refused);
      const isDown = fault?.health === 'down';
      const cause = isDown && proxies.length > 0 && proxies.every(isReporting) ? fault.error : undefined;
      const isDoubtful = isDown || (witnesses.length < proxies.length && witnesses.every(isReporting));
      const works = readyTasks > 0 && !isDown && !isStandby(view, service, route);
      const name = formatRoute(route);
      const flaw = tasks.map((task) => flawOf(task, name, proxies)).find(Boolean);
      const badAnswer = tasks.map((task) => badAnswerOf(service, task, name, proxies)).find(Boolean);
      const isUnreachable = fault?.isUnreachable === true;
      return {
        route: name,
        works,
        isDoubtful,
        cause,
        flaw,
        isAnswered: isAnswered(name, proxies),
        badAnswer,
        isUnreachable,
        doubt: fault?.error ?? proxies.map(({ status }) => status.error).find(Boolean) ?? 'no proxy has tested it',
        isInService: desiredTasks > 0 && needsTasks(view, route),
      };
    });
}

function routesOf(service: Service, task: Task): string[] {
  return optionsOf(releaseOf(service, task)).domain?.routes.map(formatRoute) ?? [];
}

/** For each proxy, the reason why the task does not serve the route, or undefined. */
function faultsOf({ id }: Task, route: string, proxies: readonly IngressNodeState[]): (string | undefined)[] {
  return proxies.map(
    ({ status }) => status.tasks?.faults.find(({ taskId, routes }) => taskId === id && routes.includes(route))?.reason,
  );
}

/** Whether a task serves a route, and no proxy reports a fault or a flaw. */
export function serves(service: Service, task: Task, route: string, proxies: readonly IngressNodeState[]): boolean {
  return (
    isServing(task) &&
    routesOf(service, task).includes(route) &&
    !faultsOf(task, route, proxies).some(Boolean) &&
    flawOf(task, route, proxies) === undefined
  );
}

/** The release that an update replaces: its remaining tasks, and what was recorded of it. */
interface Predecessor {
  readonly old: readonly Task[];
  readonly baseline: ReleaseBaseline | undefined;
}

/** Why a new task serves a route worse than its predecessor; undefined if it does not. */
export function regressionOf(
  service: Service,
  task: Task,
  { old, baseline }: Predecessor,
  proxies: readonly IngressNodeState[],
): string | undefined {
  for (const route of routesOf(service, task)) {
    const reasons = faultsOf(task, route, proxies);
    const fault = (reasons.every(Boolean) ? reasons[0] : undefined) ?? flawOf(task, route, proxies);
    // Prefer the old tasks to the baseline, because if they fail too, the new release is not the cause.
    const worked = (): boolean | undefined =>
      old.length > 0
        ? old.some((one) => serves(service, one, route, proxies))
        : baseline?.workingRoutes.includes(route);
    if (fault !== undefined && worked()) return `${route}: ${fault}`;
    const isComparable = fault === undefined && baseline?.answeredRoutes.includes(route);
    const answer = isComparable ? badAnswerOf(service, task, route, proxies) : undefined;
    if (answer !== undefined) return `${route}: ${answer}`;
  }
  return undefined;
}
