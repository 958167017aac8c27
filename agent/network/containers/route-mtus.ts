import { formatCidr } from '../../../proto/model/index.ts';
import { Netlink, isNamespace, parseRoute, removeRoute, replaceRoute, routeDump } from '../../host/index.ts';
import type { Link, Route } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { innerOf } from '../gateway/addresses.ts';
import { ipv6MtuMin } from '../gateway/gateway-plan.ts';
import { canonical, familyOf, parseSubnets } from '../ip.ts';
import { mtuOf, overlayPathMtu } from '../namespaces/host-plan.ts';
import { readLinks } from '../namespaces/kernel.ts';
import { isRouted, type SandboxRecord } from '../records.ts';
import type { Endpoint } from '../types.ts';

/** A container's interface on an overlay network with a gateway, and the sizes of the largest packets that it may send. */
interface Limits {
  readonly endpoint: Endpoint;
  readonly link: Link;
  /** To the network's other containers. */
  readonly inside: number;
  readonly outside: number;
}

/** The route that the kernel adds for each interface, once that has a carrier. */
const ipv6Multicast = { destination: 'ff00::/8', gateway: '', table: 255, metric: 256, type: 5, protocol: 2 } as const;
/** RTN_BROADCAST. Older kernels ignore the MTU of such a route. */
const broadcastType = 3;
/** The errors for an interface that is gone or down, that has IPv6 turned off, or whose route is gone. */
const tolerated = ['ENODEV', 'ENETDOWN', 'EACCES', 'EOPNOTSUPP', 'ENOTSUP', 'EAFNOSUPPORT', 'ESRCH'];

/**
 * Gives the routes of a container their MTUs. An interface on an overlay network with a gateway has room for outside traffic, and only its
 * routes keep the packets for other containers small enough for a tunnel. Routes that the container has removed or redirected stay so.
 */
export async function updateRouteMtus({ model }: BaseContext, sandbox: SandboxRecord): Promise<void> {
  const routed = sandbox.endpoints.flatMap((record) => {
    const network = model.networks.get(record.endpoint.networkId);
    return network !== undefined && isRouted(network) ? [{ endpoint: innerOf(record), network }] : [];
  });
  if (routed.length === 0 || !isNamespace(sandbox.path)) return;
  using netlink = Netlink.open(sandbox.path);
  const links = await readLinks(netlink);
  const routes = (await netlink.dump(routeDump.type, routeDump.body)).map(parseRoute);
  const limits = routed.flatMap(({ endpoint, network }): Limits[] => {
    const link = links.find(({ name }) => name === endpoint.device);
    const [inside, outside] = [overlayPathMtu(network, model.cluster()), mtuOf(network, model.uplinks.mtu)];
    return link === undefined ? [] : [{ endpoint, link, inside, outside }];
  });
  const fit = (route: Route): Route => fitted(route, limits, sandbox.request.ownMaster === true);
  const isMulticast = ({ destination }: Route): boolean => destination === ipv6Multicast.destination;
  const unicast = routes.filter((route) => !isMulticast(route) && fit(route) !== route);
  // Set the multicast routes of all interfaces again, because a route can only be added last, and the first is the default.
  const multicast = links.flatMap(({ index }): Route[] => {
    const seen = routes.find((route) => route.index === index && isMulticast(route));
    if (seen === undefined && !limits.some(({ link }) => link.index === index)) return [];
    return [{ ...(seen ?? ipv6Multicast), index, isPerLink: true }];
  });
  const renewed = multicast.some((route) => fit(route) !== route) ? multicast : [];
  const requests = [
    ...unicast.map((route) => replaceRoute(fit(route))),
    ...renewed.flatMap((route) => [removeRoute(route), replaceRoute(fit(route))]),
  ];
  // Try twice, because the kernel may add its own multicast route just after the removal.
  const apply = (): Promise<void> => netlink.applyAll(requests, tolerated);
  if (requests.length > 0) await apply().catch(apply);
}

/** Returns the route with the MTU that it should have, or the same object if it needs no change. */
function fitted(route: Route, limits: readonly Limits[], keepsLower: boolean): Route {
  const own = limits.find(({ link }) => link.index === route.index);
  const limit = own && limitOf(route, own);
  if (own === undefined || limit === undefined) return route;
  const wanted = Math.min(own.link.mtu, Math.max(limit, familyOf(route.destination) === 'ipv6' ? ipv6MtuMin : 0));
  const { mtu = own.link.mtu, ...rest } = route;
  // Keep a lower MTU in a container with CAP_NET_ADMIN, which may have lowered it on purpose.
  if (mtu === wanted || (keepsLower && mtu < wanted)) return route;
  return wanted === own.link.mtu ? rest : { ...rest, mtu: wanted };
}

function limitOf({ destination, gateway, type }: Route, { endpoint, inside, outside }: Limits): number | undefined {
  const subnets = [...parseSubnets([endpoint.ipv4, endpoint.ipv6]).map(formatCidr), ipv6Multicast.destination];
  if (gateway === '') return subnets.includes(destination) || type === broadcastType ? inside : undefined;
  const gateways = [endpoint.gatewayIpv4, endpoint.gatewayIpv6].filter(Boolean).map(canonical);
  return destination.endsWith('/0') && gateways.includes(gateway) ? outside : undefined;
}
