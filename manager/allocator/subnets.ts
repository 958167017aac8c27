import type { Subnet } from '../../proto/gen/tallship/v1/Subnet.ts';
import {
  addressPools,
  cidrAt,
  defaultIpv4Pool,
  formatAddress,
  formatCidr,
  ingressIpv6,
  overlaps,
  parseAddress,
  parseCidr,
  type Cidr,
  type Cluster,
  type Family,
  type Network,
} from '../../proto/model/index.ts';
import { fallbackRanges } from '../../proto/model/network/address-plan.ts';
import { findFreeSubnet } from '../../proto/model/network/free-subnet.ts';
import type { View } from '../store/index.ts';

/** What a new subnet must not overlap. */
export interface SubnetContext {
  readonly cluster: Cluster;
  /** Every other network of the cluster. */
  readonly networks: readonly Network[];
  /** The addresses at which nodes reach each other. A subnet that contains one would disconnect hosts. */
  readonly nodeAddresses: readonly string[];
  /** The networks that hosts reach directly. Subnets chosen from a pool avoid them, but an explicit subnet may overlap them. */
  readonly hostNetworks: readonly string[];
  readonly mesh: string;
}

export function subnetContext(view: View, rest: Pick<SubnetContext, 'cluster' | 'networks' | 'mesh'>): SubnetContext {
  const nodes = view.list('NODE');
  return {
    ...rest,
    nodeAddresses: nodes.flatMap(({ status, network }) => [status.address, network.vtepAddress]),
    hostNetworks: [...new Set(nodes.flatMap(({ description }) => description.networks))],
  };
}

interface Occupied {
  readonly cidr: Cidr;
  readonly owner: string;
}

/**
 * Returns the subnets in the network's spec, plus one from the address pools for each required IP family that the spec omits. Returns an
 * error message on failure.
 */
export function chooseSubnets(network: Network, context: SubnetContext): Subnet[] | string {
  const { spec } = network;
  const occupied = occupiedBy(context, network.id);
  const subnets: Subnet[] = [];
  for (const wanted of spec.subnets) {
    const cidr = parseCidr(wanted.cidr);
    if (cidr === undefined) return `"${wanted.cidr}" is not a valid subnet`;
    const conflict = spec.driver === 'overlay' ? occupied.find((other) => overlaps(other.cidr, cidr)) : undefined;
    if (conflict !== undefined) {
      return `subnet ${wanted.cidr} overlaps ${formatCidr(conflict.cidr)} of ${conflict.owner}; choose another one`;
    }
    subnets.push(withGateway(cidr, wanted));
  }
  occupied.push(...occupiedByHosts(context));
  for (const family of missingFamilies(network)) {
    const cidr = freeSubnet(family, context.cluster, occupied);
    if (cidr === undefined) {
      return `the cluster's IPv${family} address pools are exhausted or overlap the hosts' networks; remove unused networks or specify a subnet`;
    }
    subnets.push(withGateway(cidr));
  }
  return subnets;
}

/** Finds an IPv4 subnet with this prefix length in the address pools. */
export function unusedSubnet(prefix: number, context: SubnetContext): Cidr | undefined {
  const found = freeSubnet(4, context.cluster, [...occupiedBy(context), ...occupiedByHosts(context)], prefix);
  return found?.prefix === prefix ? found : undefined;
}

function occupiedByHosts({ hostNetworks }: SubnetContext): Occupied[] {
  return hostNetworks.flatMap((text) => parseCidr(text) ?? []).map((cidr) => ({ cidr, owner: 'a host' }));
}

function missingFamilies({ spec }: Network): Family[] {
  if (spec.driver !== 'overlay') return [];
  const given = new Set(spec.subnets.map((subnet) => parseCidr(subnet.cidr)?.family));
  const wanted: Family[] = spec.ipv6 ? [4, 6] : [4];
  return wanted.filter((family) => !given.has(family));
}

function withGateway(cidr: Cidr, wanted?: Subnet): Subnet {
  const first = formatAddress({ family: cidr.family, value: cidr.base + 1n });
  const gateway = wanted === undefined || wanted.gateway === '' ? first : wanted.gateway;
  return { cidr: formatCidr(cidr), gateway, range: wanted?.range ?? '' };
}

function occupiedBy({ cluster, networks, nodeAddresses, mesh }: SubnetContext, ownId = ''): Occupied[] {
  const occupied: Occupied[] = [];
  const add = (text: string, owner: string): void => {
    const cidr = parseCidr(text);
    if (cidr !== undefined) occupied.push({ cidr, owner });
  };
  add(mesh, 'the routing mesh');
  add(ingressIpv6(cluster.id), 'the routing mesh');
  for (const other of networks) {
    if (other.id !== ownId) for (const { cidr } of other.subnets) add(cidr, `network ${other.spec.name}`);
  }
  for (const text of nodeAddresses) {
    const address = parseAddress(text);
    if (address === undefined) continue;
    occupied.push({ cidr: cidrAt(address, address.family === 4 ? 32 : 128), owner: 'a node' });
  }
  return occupied;
}

function freeSubnet(
  family: Family,
  cluster: Cluster,
  occupied: readonly Occupied[],
  prefix?: number,
): Cidr | undefined {
  const pools = addressPools(cluster);
  if (pools.includes(defaultIpv4Pool)) pools.push(...fallbackRanges.map((cidr) => ({ ...defaultIpv4Pool, cidr })));
  return findFreeSubnet(
    pools,
    occupied.map(({ cidr }) => cidr),
    family,
    prefix,
  );
}
