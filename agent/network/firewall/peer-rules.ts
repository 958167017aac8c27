import { familyOf, type Family } from '../ip.ts';
import { memoize } from '../../../proto/base/memoize.ts';

/** PURE. The iptables rules that exist once per node. They come last in their chains, so that a joining node only appends. */

export interface IngressPeer {
  /** The node's number in the cluster, 1 to 65534. */
  readonly number: number;
  readonly mac: string;
  /** The source addresses of the node's own connections, in both families. */
  readonly hostAddresses: readonly string[];
  /** The addresses at which the node receives forwarded connections, in both families. */
  readonly ingressAddresses: readonly string[];
}

/**
 * The upper 16 bits of the packet mark identify a connection's entry node, through which replies must return. The values count down from
 * 0xffff, because other programs use low values there (Tailscale uses 4 and 8), and their packets would be routed to a node.
 */
export const ingressMask = 0xffff0000;
export const ingressMark = (nodeNumber: number): number => ((0xffff - nodeNumber) << 16) >>> 0;

export const hex = (value: number): string => `0x${value.toString(16)}`;

export const ofFamily = (family: Family, addresses: readonly string[]): string[] =>
  addresses.filter((address) => familyOf(address) === family);

export const arrivalRule = memoize(
  ({ number, mac }: IngressPeer) =>
    `-m mac --mac-source ${mac} -j CONNMARK --set-xmark ${hex(ingressMark(number))}/${hex(ingressMask)}`,
);

const returning = (family: Family): ((peer: IngressPeer) => string[]) =>
  memoize(({ hostAddresses, ingressAddresses }: IngressPeer) =>
    ofFamily(family, ingressAddresses).flatMap((to) =>
      ofFamily(family, hostAddresses).map((from) => `-s ${from} -d ${to} -j TS-SNAT`),
    ),
  );

/** The SNAT rules, by address family, for a node's own connection that is forwarded back to that node. */
export const returningRules = { ipv4: returning('ipv4'), ipv6: returning('ipv6') };

const bucketCount = 32;

function bucketOf(address: string): number {
  const [separator, radix] = address.includes('.') ? ['.', 10] : [':', 16];
  return Number.parseInt(address.slice(address.lastIndexOf(separator) + 1) || '0', radix) % bucketCount;
}

/**
 * Builds the chains that drop VXLAN packets from hosts outside the cluster. Every VXLAN packet passes them, so a long list of members is
 * split into chains by the low bits of the address.
 */
export function memberChains(
  family: Family,
  ingress: { readonly tunnelPort: number; readonly tunnelSources: readonly string[] } | undefined,
): Record<string, string[]> {
  if (ingress === undefined) return { 'TS-VXLAN': [] };
  const otherPorts = `-p udp ! --dport ${ingress.tunnelPort} -j RETURN`;
  const only = (addresses: readonly string[]): string[] => [
    ...addresses.map((address) => `-s ${address} -j RETURN`),
    '-j DROP',
  ];
  const sources = ofFamily(family, ingress.tunnelSources);
  if (sources.length <= bucketCount) return { 'TS-VXLAN': [otherPorts, ...only(sources)] };
  const bits = (value: number): string => (family === 'ipv4' ? `0.0.0.${value}` : `::${value.toString(16)}`);
  const buckets = [...Map.groupBy(sources, bucketOf)];
  const jumps = buckets.map(([bucket]) => `-s ${bits(bucket)}/${bits(bucketCount - 1)} -g TS-VXLAN-${bucket}`);
  return {
    'TS-VXLAN': [otherPorts, ...jumps, '-j DROP'],
    ...Object.fromEntries(buckets.map(([bucket, addresses]) => [`TS-VXLAN-${bucket}`, only(addresses)])),
  };
}
