import type { Node, Service } from '../../../../proto/model/index.ts';
import { formatRoute } from '../../../../proto/model/routes/domain-name.ts';
import { domainOf } from '../../../../proto/model/routes/routes.ts';
import { getIngress } from '../../../client/ingress.ts';
import type { Context } from '../../../context.ts';

/**
 * What `ingress ls` says about the domains of services while a node is down, by the service's name. The list of problems has only the
 * node's entry then, so a service whose tasks are healthy would seem unaffected.
 */
export async function domainRemarks(
  context: Context,
  services: readonly Service[],
  nodes: readonly Node[],
): Promise<Map<string, string>> {
  if (!nodes.some(({ status }) => status.state === 'DOWN') || !services.some((one) => domainOf(one))) return new Map();
  // The table must appear even if the remarks cannot be read.
  const overview = await getIngress(await context.control()).catch(() => undefined);
  const failing = overview?.routes.filter(({ health }) => health === 'degraded' || health === 'down') ?? [];
  return new Map(
    failing.toReversed().map((route) => [route.service, `${formatRoute(route)} is ${route.health}: ${route.error}`]),
  );
}
