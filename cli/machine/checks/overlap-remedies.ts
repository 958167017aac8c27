import { command } from '../../../proto/base/text/command-line.ts';
import { runChecks, type Finding, type Subject } from '../../../proto/model/health/host-checks.ts';
import type { Cluster, Network, Node } from '../../../proto/model/index.ts';
import { addressPools, newClusterPools } from '../../../proto/model/network/address-plan.ts';
import { formatCidr, parseCidr } from '../../../proto/model/network/cidr.ts';
import { findFreeSubnet } from '../../../proto/model/network/free-subnet.ts';
import { replacementAdvice } from '../../../proto/model/network/replacement-advice.ts';

export type Range = Subject['ranges'][number] & {
  /** The overlay network that has the range. Absent for the routing mesh and for a pool. */
  readonly network?: Network;
};

interface Overlaps extends Subject {
  readonly cluster?: Cluster | undefined;
  readonly networks?: readonly Network[];
  readonly nodes: readonly Node[];
  readonly ranges: readonly Range[];
}

const isOverlap = ({ check, status }: Finding): boolean => check === 'addresses' && status === 'error';

/** Adds to the finding about overlapping addresses how to move each of the cluster's ranges to a subnet that no known host uses. */
export function withOverlapRemedies(findings: readonly Finding[], subject: Overlaps): readonly Finding[] {
  const { cluster, networks = [], nodes, ranges, facts } = subject;
  if (cluster === undefined || !findings.some(isOverlap)) return findings;
  const occupied = [
    ...nodes.flatMap(({ description, network }) => [...description.networks, `${network.ingressIpv4}/32`]),
    ...[...facts.routes, ...ranges].map(({ cidr }) => cidr),
  ]
    .flatMap((text) => parseCidr(text) ?? [])
    // A shorter prefix is a default route, or a VPN's half of one.
    .filter(({ prefix }) => prefix >= 8);
  // Prefer the pools that the cluster has stored. The default of an earlier release is what led to the overlap.
  const pools = [...cluster.spec.addressPools, ...newClusterPools(), ...addressPools(cluster)];
  const isNameUsed = (name: string): boolean => networks.some(({ spec }) => spec.name === name);
  const remedies = ranges
    .filter((range) => runChecks({ ...subject, ranges: [range] }).some(isOverlap))
    .flatMap(({ cidr, network }) => {
      const old = parseCidr(cidr);
      const free = old && findFreeSubnet(network ? pools : newClusterPools(), occupied, old.family, old.prefix);
      if (free === undefined) return [];
      occupied.push(free);
      const subnet = formatCidr(free);
      if (network === undefined) return `run ${command('cluster', 'update', '--mesh-subnet', subnet)}`;
      const { spec } = network;
      return `for ${spec.name}, ${replacementAdvice(spec, subnet, isNameUsed)}, then run ${command('network', 'rm', spec.name)}`;
    });
  return findings.map((one) => (isOverlap(one) ? { ...one, detail: [one.detail, ...remedies].join('; ') } : one));
}
