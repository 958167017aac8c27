import type { RouteStatus } from '../../../../proto/gen/tallship/v1/RouteStatus.ts';
import type { Node, Service } from '../../../../proto/model/index.ts';
import { domainOf } from '../../../../proto/model/routes/routes.ts';
import { getIngress } from '../../../client/ingress.ts';
import type { Context } from '../../../context.ts';

/** The cluster's routes, if one of the services has a domain. Never fails, because the table must appear without them. */
export async function readRoutes(context: Context, services: readonly Service[]): Promise<RouteStatus[]> {
  if (!services.some((one) => domainOf(one))) return [];
  return (await getIngress(await context.control()).catch(() => undefined))?.routes ?? [];
}

/**
 * Pure. The service's worst route according to `ingress ls`, if it fails while a node is down. The list of problems has only the node's
 * entry then, so a service whose tasks are healthy would seem unaffected.
 */
export function harmedRoute(
  { id }: Service,
  routes: readonly RouteStatus[],
  nodes: ReadonlyMap<string, Node>,
): RouteStatus | undefined {
  if (!nodes.values().some(({ status }) => status.state === 'DOWN')) return undefined;
  const own = routes.filter(({ serviceId }) => serviceId === id);
  return own.find(({ health }) => health === 'down') ?? own.find(({ health }) => health === 'degraded');
}
