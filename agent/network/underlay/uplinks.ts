import type { Clock, Input } from '../../../proto/base/index.ts';
import { formatCidr } from '../../../proto/model/network/cidr.ts';
import {
  mainTable,
  multicastGroup,
  linkName,
  parseRoute,
  routeDump,
  type Message,
  type Netlink,
} from '../../host/index.ts';
import { defaultMtu, ownsTable } from '../namespaces/host-plan.ts';
import { parseSubnets } from '../ip.ts';
import { readAddresses, readLinks } from '../namespaces/kernel.ts';
import { kernelChanges, reconcileDelayMs } from '../start-reconciler.ts';
import { withoutPrefixLength } from '../records.ts';

/** How the host is connected, apart from Tallship's own interfaces. */
export interface Uplinks {
  /** Addresses from which the host may reach other nodes. */
  readonly addresses: readonly string[];
  /** Subnets of the host's addresses. */
  readonly connected: readonly string[];
  /** The connected subnets, gateways and route destinations. Some clouds assign a /32 and reveal the VPC only as a route. */
  readonly networks: readonly string[];
  /** The MTU for bridges: that of the default route's interface, at most 1500. */
  readonly mtu: number;
  /** The MTU of the interface that carries VXLAN. Absent until the host has found itself among the nodes. */
  readonly dataPathMtu?: number;
}

export const noUplinks: Uplinks = { addresses: [], connected: [], networks: [], mtu: defaultMtu };

const unicastRoute = 1;
const lastLinkMessage = 19;
/**
 * The shortest prefix, by IP version, that counts as a network. Wider routes, such as a VPN's 0.0.0.0/1, are effectively default routes.
 */
const prefixLengthMin = { 4: 8, 6: 16 };
/** The maximum number of networks that a host reports. The list is stored in Raft, and a host may have a full BGP table. */
const networksMax = 256;
/** The lowest MTU for bridges, because the kernel disables IPv6 on an interface with a smaller MTU. */
const mtuMin = 1280;
const linkScoped = /^(fe80:|ff00:|169\.254\.|127\.|::1\/)/;
/** Matches the bridges of other container and VM tools, which have the same address on many hosts. */
const hostLocalBridge = /^(docker|br-[0-9a-f]{12}$|podman|cni|virbr|lx[cd]br)/;

export async function readUplinks(netlink: Netlink, ownsLink: (name: string) => boolean): Promise<Uplinks> {
  const links = new Map((await readLinks(netlink)).map((link) => [link.index, link]));
  const nameOf = (index: number): string => links.get(index)?.name ?? '';
  const addresses = (await readAddresses(netlink)).filter(
    ({ index, address }) => links.has(index) && !ownsLink(nameOf(index)) && !linkScoped.test(address),
  );
  const routes = (await netlink.dump(routeDump.type, routeDump.body))
    .map(parseRoute)
    .filter(({ index, type }) => type === unicastRoute && !ownsLink(nameOf(index)));
  const external = addresses.filter(({ index }) => !hostLocalBridge.test(nameOf(index)));
  const defaults = routes.filter(({ destination, table }) => destination.endsWith('/0') && table === mainTable);
  const mtus = (defaults.length > 0 ? defaults : external).flatMap(({ index }) => links.get(index)?.mtu ?? []);
  const connected = subnetsOf(addresses.map(({ address }) => address));
  const routed = subnetsOf(routes.flatMap(({ destination, gateway }) => [destination, hostCidr(gateway)]));
  return {
    addresses: external.map(({ address }) => withoutPrefixLength(address)),
    connected,
    networks: [...new Set([...connected, ...routed])].slice(0, networksMax),
    mtu: Math.max(mtuMin, Math.min(defaultMtu, ...mtus)),
  };
}

export const hostCidr = (address: string): string => `${address}/${address.includes(':') ? 128 : 32}`;

/** Normalizes CIDRs to subnets, widest first, without link-scoped subnets and near-default routes. */
function subnetsOf(cidrs: readonly string[]): string[] {
  return parseSubnets([...new Set(cidrs)].filter((cidr) => !linkScoped.test(cidr)))
    .filter(({ family, prefix }) => prefix >= prefixLengthMin[family])
    .sort((one, other) => one.prefix - other.prefix)
    .map(formatCidr);
}

/**
 * An input that fires when the host's own interfaces or routes change. Addresses are not watched, because a new address always comes with a
 * route.
 */
export function uplinkChanges(clock: Clock, ownsLink: (name: string) => boolean): Input {
  const matters = (message: Message): boolean => {
    if (message.type <= lastLinkMessage) return !ownsLink(linkName(message));
    const { table, metric = 0, destination } = parseRoute(message);
    return !ownsTable(table) && !ownsTable(metric) && !linkScoped.test(destination);
  };
  return kernelChanges(clock, {
    groups: [multicastGroup.link, multicastGroup.route4, multicastGroup.route6],
    matters: (messages) => messages?.some(matters) ?? true,
    delayMs: () => reconcileDelayMs.long,
  });
}
