import { memoize } from '../../../proto/base/memoize.ts';
import { formatAddress, parseAddress } from '../../../proto/model/network/cidr.ts';
import { canonical, families, familyOf, parseSubnet, type Family } from '../ip.ts';
import { withoutPrefixLength, type EndpointRecord, type NetworkRecord, type SubnetRecord } from '../records.ts';
import type { Endpoint } from '../types.ts';

/** PURE. The addresses on both sides of an overlay network's gateway. */

/** The uplink is the veth between a gateway and the host. This is the name of the gateway's end. */
export const uplinkDevice = 'up0';
/** The start of the names of gateway bridges and of the host's ends of uplinks, by which firewall rules match both. */
export const gatewayPrefix = 'ts_gw';

export const uplinkPortOf = ({ vni }: NetworkRecord): string => `${gatewayPrefix}-${vni}`;
/**
 * The MAC address of both ends of an uplink, which use no ARP and so send each frame to their own address. It differs between networks,
 * because cloud-init fails on a host with two interfaces that have the same address.
 */
export const uplinkMacOf = ({ vni }: NetworkRecord): string =>
  `02:74:75${vni.toString(16).padStart(6, '0').replaceAll(/../g, ':$&')}`;
export const isUplinkPort = (name: string): boolean => name.startsWith(`${gatewayPrefix}-`);

/**
 * On a network without IPv6, a container still needs an IPv6 address to serve IPv6 clients and to reach IPv6 hosts. It gets its IPv4
 * address under this prefix, which is valid only between the container and its gateway.
 */
const substitutePrefix = { value: 0xfd74_7300n << 96n, length: 96 };

function substituteFor(ipv4: string): string {
  const value = parseAddress(withoutPrefixLength(ipv4))?.value ?? 0n;
  return formatAddress({ family: 6, value: substitutePrefix.value | value });
}

/** The IPv4 address for which an address is the substitute, or undefined if it is none. */
export function substitutedBy(address: string): string | undefined {
  const offset = (parseAddress(address)?.value ?? 0n) ^ substitutePrefix.value;
  return offset >> 32n === 0n ? formatAddress({ family: 4, value: offset }) : undefined;
}

/** The subnets between a network's containers and its gateway. */
export function innerSubnets({ subnets }: NetworkRecord): readonly Pick<SubnetRecord, 'cidr' | 'gateway'>[] {
  if (subnets.some(({ cidr }) => familyOf(cidr) === 'ipv6')) return subnets;
  const substitutes = subnets.map(({ cidr, gateway }) => ({
    cidr: `${substituteFor(cidr)}/${substitutePrefix.length + (parseSubnet(cidr)?.prefix ?? 0)}`,
    gateway: substituteFor(gateway),
  }));
  return [...subnets, ...substitutes];
}

/** The endpoint as its interface in the container is configured, which may include a substitute IPv6 address. */
export const innerOf: (record: EndpointRecord) => Endpoint = memoize(({ endpoint, outer }) => {
  if (outer === undefined || endpoint.gatewayIpv6 !== '' || outer.endpoint.ipv6 === '') return endpoint;
  return { ...endpoint, ipv6: `${substituteFor(endpoint.ipv4)}/128`, gatewayIpv6: substituteFor(endpoint.gatewayIpv4) };
});

/** Two addresses that the gateway exchanges for each other. */
export interface Translation {
  readonly family: Family;
  readonly inner: string;
  readonly outer: string;
  /** True for the network's gateway address, which stands for the host. */
  readonly isHost: boolean;
}

const gatewayKeys = { ipv4: 'gatewayIpv4', ipv6: 'gatewayIpv6' } as const;

const translationsFor = memoize((record: EndpointRecord): readonly Translation[] => {
  const [inner, outer] = [innerOf(record), record.outer?.endpoint];
  if (outer === undefined) return [];
  return families
    .filter((family) => inner[family] !== '' && outer[family] !== '')
    .flatMap((family) =>
      [family, gatewayKeys[family]].map((key) => ({
        family,
        inner: canonical(withoutPrefixLength(inner[key])),
        outer: canonical(withoutPrefixLength(outer[key])),
        isHost: key !== family,
      })),
    );
});

/** The translations that some endpoints of one network need, by inner address. */
export function translationsOf(endpoints: readonly EndpointRecord[]): Map<string, Translation> {
  return new Map(endpoints.flatMap((record) => translationsFor(record)).map((one) => [one.inner, one]));
}

/** The address that a container sees in place of one that the host sees. */
export function innerAddress(endpoints: readonly EndpointRecord[], address: string): string {
  const translations = translationsOf(endpoints).values();
  return translations.find(({ outer }) => outer === address)?.inner ?? address;
}
