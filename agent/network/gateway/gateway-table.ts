import { formatAddress, sizeOf } from '../../../proto/model/network/cidr.ts';
import * as nft from '../../host/index.ts';
import type { KernelRequest, NftExpression, NftSet, PacketField } from '../../host/index.ts';
import { families, familyOf, parseSubnets, type Family } from '../ip.ts';
import { overlayBridge, overlayBridgeMac } from '../namespaces/overlay-plan.ts';
import type { NetworkRecord } from '../records.ts';
import { innerSubnets, uplinkDevice, type Translation } from './addresses.ts';

/** The nftables table that translates addresses between an overlay network and the gateway bridge. README.md describes it. */

export const gatewayTable = 'tallship-gateway';

/** The two maps. Each is named after the addresses that it returns. */
const sides = ['inner', 'outer'] as const;
type Side = (typeof sides)[number];
const deviceOf: Readonly<Record<Side, string>> = { inner: overlayBridge, outer: uplinkDevice };

export const mapOf = (family: Family, name: Side): NftSet => ({ table: { family, name: gatewayTable }, name });

/** The protocol number of ICMP, and the range of its message types that quote a packet. */
const icmp = {
  ipv4: {
    protocol: 1,
    errors: [
      [3, 3],
      [11, 12],
    ],
  },
  ipv6: { protocol: 58, errors: [[1, 4]] },
} as const;
const neighbourDiscovery = [135, 136] as const;

const isIcmp = (family: Family): NftExpression[] => [nft.loadProtocol, nft.matches(Buffer.of(icmp[family].protocol))];

const hasType = ([first, last]: readonly [number, number]): NftExpression[] => [
  nft.loadField(nft.icmpType),
  nft.isBetween(Buffer.of(first), Buffer.of(last)),
];

/** Replaces an address with its counterpart on one side. The rule ends if it has none. */
const translate = (field: PacketField, side: Side): NftExpression[] => [
  nft.loadField(field),
  nft.loadMapped(side),
  nft.storeField(field),
];

function chainsOf(family: Family, network: NetworkRecord): Record<string, NftExpression[][]> {
  const [source, destination] = [nft.addressField(family, 'source'), nft.addressField(family, 'destination')];
  const subnets = innerSubnets(network).filter(({ cidr }) => familyOf(cidr) === family);
  const fromHost = nft.passesInterface('input', uplinkDevice);
  const towards = (side: Side): NftExpression[] => nft.passesInterface('output', deviceOf[side]);
  const isFor = (first: string, last = first): NftExpression[] => [
    nft.loadField(destination),
    nft.isBetween(nft.addressBytes(first), nft.addressBytes(last)),
  ];
  const swap = family === 'ipv4' ? [[...nft.swapChecksums]] : [];
  const { gateway } = subnets[0] ?? {};
  return {
    prerouting: [
      [...fromHost, ...translate(destination, 'inner'), nft.acceptPacket],
      [...fromHost, nft.dropPacket],
      // Frames between containers get here if br_netfilter was loaded since the namespace was last read.
      [nft.loadField(nft.destinationMac), nft.differsFrom(nft.macBytes(overlayBridgeMac)), nft.acceptPacket],
      ...parseSubnets(subnets.map(({ cidr }) => cidr)).map((subnet) => {
        const at = (offset: bigint): string => formatAddress({ family: subnet.family, value: subnet.base + offset });
        return [...isFor(at(0n), at(sizeOf(subnet) - 1n)), nft.jumpTo('subnet')];
      }),
    ],
    subnet: [
      ...(family === 'ipv6' ? [[...isIcmp(family), ...hasType(neighbourDiscovery), nft.acceptPacket]] : []),
      ...(gateway === undefined ? [] : [[...isFor(gateway), ...translate(destination, 'outer'), nft.acceptPacket]]),
      // Never route from one container to another, because network policies judge only the frames that go there directly.
      [nft.dropPacket],
    ],
    postrouting: [
      [...isIcmp(family), nft.jumpTo('icmp')],
      [...towards('outer'), ...translate(source, 'outer'), nft.acceptPacket],
      [...towards('outer'), nft.dropPacket],
      translate(source, 'inner'),
    ],
    icmp: icmp[family].errors.map((types) => [...hasType(types), nft.jumpTo('error')]),
    error: [...swap, [nft.jumpTo('quoted')], ...swap],
    quoted: sides.flatMap((side) =>
      (['source', 'destination'] as const).map((end) => [
        ...towards(side),
        ...translate(nft.quotedAddressField(family, end), side),
      ]),
    ),
  };
}

/** Replaces the tables of both families with ones whose maps are empty. */
export function tableRequests(network: NetworkRecord): KernelRequest[] {
  return families.flatMap((family) => {
    const { table } = mapOf(family, 'inner');
    const chains = Object.entries(chainsOf(family, network));
    return [
      nft.newTable(table),
      nft.deleteTable(table),
      nft.newTable(table),
      ...sides.map((side) => nft.newAddressSet(mapOf(family, side), 'addresses')),
      ...chains.map(([name]) =>
        name === 'prerouting' || name === 'postrouting'
          ? nft.newChain({ table, name }, { type: 'filter', priority: 0, at: name })
          : nft.newChain({ table, name }),
      ),
      ...chains.flatMap(([name, rules]) => rules.map((rule) => nft.newRule({ table, name }, rule))),
    ];
  });
}

export function mapRequests(removed: readonly Translation[], added: readonly Translation[]): KernelRequest[] {
  return families.flatMap((family) =>
    sides.flatMap((side) => {
      const entriesOf = (translations: readonly Translation[]): [Buffer, Buffer][] =>
        translations
          .filter((one) => one.family === family)
          .map((one) => [nft.addressBytes(one[side === 'inner' ? 'outer' : 'inner']), nft.addressBytes(one[side])]);
      const map = mapOf(family, side);
      const keys = entriesOf(removed).map(([key]) => key);
      return [...nft.removeAddresses(map, keys), ...nft.addMappings(map, entriesOf(added))];
    }),
  );
}
