import * as nft from '../../host/index.ts';
import type { KernelRequest, NftExpression, NftSet, PacketField } from '../../host/index.ts';
import { families, familyOf, type Family } from '../ip.ts';
import { overlayBridge } from '../namespaces/overlay-plan.ts';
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

/**
 * The rules that keep the gateway from being a hop. The packet's mark holds the hop limit while the kernel routes it, and a limit of 1 is
 * raised meanwhile, so that it does not expire. The gateway's own packets have no mark. No packet can loop, because the host is a hop.
 */
function hopLimitRules(family: Family): Record<'save' | 'restore', NftExpression[]> {
  const field = nft.hopLimitField(family);
  const raise = [nft.matches(Buffer.of(1)), nft.loadValue(Buffer.of(2)), nft.storeField(field)];
  return {
    save: [nft.loadField(field), nft.storeMark, ...raise],
    restore: [nft.loadMark, nft.differsFrom(Buffer.alloc(4)), nft.storeField(field)],
  };
}

function chainsOf(family: Family, network: NetworkRecord): Record<string, NftExpression[][]> {
  const [source, destination] = [nft.addressField(family, 'source'), nft.addressField(family, 'destination')];
  const gateways = innerSubnets(network).flatMap(({ gateway }) => (familyOf(gateway) === family ? gateway : []));
  const from = (side: Side): NftExpression[] => nft.passesInterface('input', deviceOf[side]);
  const towards = (side: Side): NftExpression[] => nft.passesInterface('output', deviceOf[side]);
  const swap = family === 'ipv4' ? [[...nft.swapChecksums]] : [];
  // Neighbour discovery is the gateway's own. What it sends has its bridge as the input interface, like a container's packet.
  const discovery = family === 'ipv6' ? [[...isIcmp(family), ...hasType(neighbourDiscovery), nft.acceptPacket]] : [];
  const hopLimit = hopLimitRules(family);
  return {
    prerouting: [
      hopLimit.save,
      [...from('outer'), ...translate(destination, 'inner'), nft.acceptPacket],
      [...from('outer'), nft.dropPacket],
      ...gateways.map((one) => [nft.loadField(destination), nft.matches(nft.addressBytes(one)), nft.jumpTo('host')]),
    ],
    host: [...discovery, translate(destination, 'outer')],
    postrouting: [
      [...isIcmp(family), nft.jumpTo('icmp')],
      // Neighbour discovery does not get here. Routing has lowered its hop limit, by which a receiver knows that it is from another link.
      hopLimit.restore,
      [...towards('outer'), ...translate(source, 'outer'), nft.acceptPacket],
      [...towards('outer'), nft.dropPacket],
      // Never route from one container to another, because network policies judge only the frames that go there directly.
      [...from('inner'), nft.dropPacket],
      translate(source, 'inner'),
    ],
    icmp: [...discovery, ...icmp[family].errors.map((types) => [...hasType(types), nft.jumpTo('error')])],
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
