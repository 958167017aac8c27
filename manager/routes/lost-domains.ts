/** Finds the visitors who lose their site when a change takes a domain away. */
import { listSome } from '../../proto/base/text/list-some.ts';
import type { DomainRoute } from '../../proto/gen/tallship/v1/DomainRoute.ts';
import { formatRoute, matchRoute, wildcardOf } from '../../proto/model/routes/domain-name.ts';
import { claimedRoutes, ownerOf, type ActiveRoute } from '../../proto/model/routes/routes.ts';
import { routesOf } from '../../proto/model/stacks/stack-changes.ts';
import type { View } from '../store/index.ts';
import { pastMs, type RequestHistory } from './request-history.ts';

export type PastRequests = Pick<RequestHistory, 'buckets' | 'isLoading'>;

const routesShownMax = 5;

/**
 * Returns a warning for each service that has had requests, and has a route in `before` whose requests no route in `after` takes. Both
 * lists are of one stack. A route is not lost if it moves to another service, becomes a redirect, or is covered by a shorter path or a
 * wildcard.
 */
export function lostDomainWarnings(
  history: PastRequests | undefined,
  before: readonly ActiveRoute[],
  after: readonly DomainRoute[],
): string[] {
  if (history === undefined) return [];
  const kept = new Set(after.map(formatRoute));
  const isLost = (route: DomainRoute): boolean =>
    !kept.has(formatRoute(route)) && matchRoute(after, route.host, route.path) === undefined;
  return [...Map.groupBy(before, ({ service }) => service)].flatMap(([{ spec }, routes]) => {
    const lost = routes.filter((route) => isLost(route) && (history.isLoading || requestsOf(history, route) > 0));
    if (lost.length === 0) return [];
    const requests = Math.max(...lost.map((route) => requestsOf(history, route)));
    // A path needs no mention beside the whole domain.
    const names = lost.filter(({ host, path }) => path === '' || matchRoute(lost, host, '') === undefined);
    const evidence = history.isLoading
      ? `the leader is still reading how many requests service ${spec.name} has had`
      : describeRequests(spec.name, requests, { isShared: lost.length < routes.length });
    const sites = listSome(names.map(formatRoute), routesShownMax);
    return `visitors of ${sites} lose their site, because no service will serve it; ${evidence}`;
  });
}

/** The requests that can have been for a route. Those from before the update that added it to its service cannot. */
export function requestsOf(history: PastRequests, route: ActiveRoute): number {
  const { id, previousSpec, update } = route.service;
  const isNew =
    previousSpec !== undefined && matchRoute(routesOf([previousSpec]), route.host, route.path) === undefined;
  const sinceMs = isNew ? Math.max(update.startedAtMs, update.completedAtMs) : 0;
  return history.buckets(id).reduce((sum, { atMs, counts }) => (atMs < sinceMs ? sum : sum + counts.requests), 0);
}

/** The same warnings for services that are updated or rolled back outside a deploy. A removed service has none. */
export function lostDomainsOfUpdates(
  history: PastRequests | undefined,
  before: View,
  after: View,
  serviceIds: readonly string[],
): string[] {
  return serviceIds.flatMap((id) => {
    const [old, next] = [before.get('SERVICE', id), after.get('SERVICE', id)];
    if (old === undefined || next === undefined || next.removing) return [];
    const routes = claimedRoutes([old]);
    const hosts = new Set(routes.flatMap(({ host }) => [host, wildcardOf(host)]));
    const near = new Set([...hosts].flatMap((host) => after.routedServices(host)));
    const own = [...near].filter(({ spec }) => ownerOf(spec) === ownerOf(next.spec));
    return lostDomainWarnings(history, routes, claimedRoutes(own));
  });
}

/** The proxies count requests by service, so the count cannot be divided between the routes that are lost and those that stay. */
function describeRequests(service: string, requests: number, { isShared }: { isShared: boolean }): string {
  const count = `${requests} ${requests === 1 ? 'request' : 'requests'}`;
  return `service ${service} has had ${count} in the last ${pastMs / 3600_000} hours${isShared ? ', including those for its other routes' : ''}`;
}
