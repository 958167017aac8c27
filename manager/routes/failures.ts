/** Pure. The faults that fail a release: those that every proxy reports. What only some of them see may be a fault of their hosts. */
import { formatRoute } from '../../proto/model/domain-name.ts';
import { optionsOf, type Service, type Task } from '../../proto/model/index.ts';
import type { IngressNodeState } from '../../proto/model/ingress-nodes.ts';
import { activeRoutes, releaseOf } from '../../proto/model/routes.ts';
import { isServing } from '../../proto/model/task-status.ts';
import type { View } from '../store/index.ts';
import { countTasks, judgeReports } from './health.ts';
import { isStandby } from './served.ts';

/** How long an application may answer with errors while it starts. The agents wait as long for its port. */
export const recoveryMs = 90_000;

export interface Proxies {
  nodes(): readonly IngressNodeState[];
}

export function liveProxies(view: View, proxies: Proxies | undefined): IngressNodeState[] {
  return proxies?.nodes().filter(({ nodeId }) => view.get('NODE', nodeId)?.status.state !== 'DOWN') ?? [];
}

/** The proxy has probed the tasks of the newest configuration, or cannot do so. */
export function hasReported({ current, status }: IngressNodeState): boolean {
  return status.error !== '' || (current && status.serving && status.tasks?.isProbing !== true);
}

export interface RouteCheck {
  /** `HOST[/PATH]`. */
  readonly route: string;
  /** This service serves it, and it is not down. */
  readonly works: boolean;
  /** It is down for some proxies, or no proxy that could clear it has reported. */
  readonly isDoubtful: boolean;
  /** Set if it is down for all proxies. */
  readonly cause: string | undefined;
  readonly isUnreachable: boolean;
}

/** The routes that the service's tasks answer, or will after maintenance or after taking them over from another service. */
export function checkRoutes(view: View, service: Service, proxies: readonly IngressNodeState[]): RouteCheck[] {
  const statuses = new Map(proxies.map(({ nodeId, status }) => [nodeId, status]));
  const hasTasks = countTasks(view, service).readyTasks > 0;
  const witnesses = proxies.filter((proxy) => proxy.status.error === '' && hasReported(proxy));
  return activeRoutes([service])
    .filter((route) => route.isRetained !== true && route.redirectTo === undefined)
    .map((route) => {
      const fault = judgeReports(view, service, route, statuses, { includesTasks: true });
      const isReporting = ({ nodeId, status }: IngressNodeState): boolean =>
        fault?.nodeIds?.includes(nodeId) ?? (status.tasks !== undefined && service.id in status.refused);
      const isDown = fault?.health === 'down';
      const cause = isDown && proxies.length > 0 && proxies.every(isReporting) ? fault.error : undefined;
      const isDoubtful = isDown || (witnesses.length < proxies.length && witnesses.every(isReporting));
      const works = hasTasks && !isDown && !isStandby(view, service, route);
      return { route: formatRoute(route), works, isDoubtful, cause, isUnreachable: fault?.isUnreachable === true };
    });
}

/** Why a new task fails on a route that one of the `old` tasks serves; undefined if it does not. */
export function regressionOf(
  service: Service,
  task: Task,
  old: readonly Task[],
  proxies: readonly IngressNodeState[],
): string | undefined {
  const reasonsOf = ({ id }: Task, route: string): (string | undefined)[] =>
    proxies.map(
      ({ status }) =>
        status.tasks?.faults.find(({ taskId, routes }) => taskId === id && routes.includes(route))?.reason,
    );
  const serves = (one: Task, route: string): boolean =>
    isServing(one) &&
    optionsOf(releaseOf(service, one)).domain?.routes.some((own) => formatRoute(own) === route) === true &&
    !reasonsOf(one, route).some(Boolean);
  const route = proxies[0]?.status.tasks?.faults
    .flatMap(({ taskId, routes }) => (taskId === task.id ? routes : []))
    .find((name) => reasonsOf(task, name).every(Boolean) && old.some((one) => serves(one, name)));
  return route && `${route}: ${reasonsOf(task, route)[0]}`;
}
