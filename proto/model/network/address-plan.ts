import type { AddressPool, AddressPoolInput } from '../../gen/tallship/v1/AddressPool.ts';
import type { Cluster } from '../../gen/tallship/v1/Cluster.ts';
import { formatCidr, parseCidr, type Cidr } from './cidr.ts';
import { fnv1a } from '../fnv.ts';

/** How a cluster divides private address space between networks and nodes. */

/** The address pool for overlay networks if ClusterSpec has no IPv4 pool, as in a cluster that an earlier release created. */
export const defaultIpv4Pool: AddressPool = { cidr: '10.0.0.0/8', subnetPrefix: 24 };

/** The ranges for hosts that route all of 10.0.0.0/8. Neither overlaps the default pools for bridge networks. */
export const fallbackRanges = ['172.16.0.0/16', '198.18.0.0/16'];

/**
 * The ranges that a new cluster stores as its pools, in the order of use. The first avoids the usual private networks of clouds, which start
 * at 10.0.0.0, Google's regions, which take the even /16s from 10.128.0.0, and the defaults of k3s (10.42 and 10.43), Podman (10.88),
 * Kubernetes (10.96 and 10.244), uncloud (10.210), Docker (172.17 and up) and Tailscale (100.64.0.0/10). The second adds room.
 */
export const newClusterRanges = ['10.213.0.0/16', '10.64.0.0/12', ...fallbackRanges] as const;

/** The IPv4 pools of a new cluster whose user has chosen none. */
export function newClusterPools(subnetPrefix: number = defaultIpv4Pool.subnetPrefix): AddressPool[] {
  const ranges = newClusterRanges.filter((cidr) => (parseCidr(cidr)?.prefix ?? 0) <= subnetPrefix);
  return (ranges.length > 0 ? ranges : [defaultIpv4Pool.cidr]).map((cidr) => ({ cidr, subnetPrefix }));
}

export const hasPool = (pools: readonly AddressPoolInput[], family: 4 | 6): boolean =>
  pools.some(({ cidr = '' }) => parseCidr(cidr)?.family === family);

const ipv6SubnetPrefix = 64;

/** UDP port for VXLAN where ClusterSpec sets none (RFC 7348). */
export const defaultDataPathPort = 4789;

/**
 * The network ID that agents use when they acknowledge that they have applied the routing mesh, that is, the published ports on which all
 * nodes answer.
 */
export const meshNetworkId = 'mesh';

/**
 * The default IPv4 subnet of the routing mesh, which carries published ports between nodes. Node number N has the Nth address. No overlay
 * network lies in this subnet.
 */
export const ingressIpv4 = '10.255.0.0/16';

/** The cluster's own /48 of unique local addresses (RFC 4193), made from its id so that all managers agree. */
export function uniqueLocalPrefix(clusterId: string): Cidr {
  const hash = fnv1a(clusterId);
  return { family: 6, prefix: 48, base: ((0xfdn << 40n) | (hash >> 24n)) << 80n };
}

/** The IPv6 subnet of the routing mesh: the last /64 of the cluster's unique local prefix. */
export function ingressIpv6(clusterId: string): string {
  return formatCidr({ family: 6, prefix: 64, base: uniqueLocalPrefix(clusterId).base | (0xffffn << 64n) });
}

/** The IPv4 and IPv6 pools from which overlay networks get their subnets. A family without a configured pool gets a default pool. */
export function addressPools(cluster: Pick<Cluster, 'id' | 'spec'>): AddressPool[] {
  const { addressPools: own } = cluster.spec;
  const ipv6Pool = { cidr: formatCidr(uniqueLocalPrefix(cluster.id)), subnetPrefix: ipv6SubnetPrefix };
  return [...own, ...(hasPool(own, 4) ? [] : [defaultIpv4Pool]), ...(hasPool(own, 6) ? [] : [ipv6Pool])];
}
