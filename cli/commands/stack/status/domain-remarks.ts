import type { RouteStatus } from '../../../../proto/gen/tallship/v1/RouteStatus.ts';
import type { Node, Service } from '../../../../proto/model/index.ts';
import { formatRoute } from '../../../../proto/model/routes/domain-name.ts';
import { domainOf } from '../../../../proto/model/routes/routes.ts';
import { getIngress } from '../../../client/ingress.ts';
import type { Context } from '../../../context.ts';

/** The cluster's routes, if one of the services has a domain. Never fails, because the table must appear without them. */
export async function readRoutes(context: Context, services: readonly Service[]): Promise<RouteStatus[]> {
  if (!services.some((one) => domainOf(one))) return [];
  return (await getIngress(await context.control()).catch(() => undefined))?.routes ?? [];
}

/**
 * What `ingress ls` says about the domains of services while a node is down, by the service's name. The list of problems has only the
 * node's entry then, so a service whose tasks are healthy would seem unaffected.
 */
export function domainRemarks(routes: readonly RouteStatus[], nodes: readonly Node[]): Map<string, string> {
  if (!nodes.some(({ status }) => status.state === 'DOWN')) return new Map();
  const failing = routes.filter(({ health }) => health === 'degraded' || health === 'down');
  return new Map(
    failing.toReversed().map((route) => [route.service, `${formatRoute(route)} is ${route.health}: ${route.error}`]),
  );
}
