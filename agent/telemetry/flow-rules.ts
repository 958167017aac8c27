import { formatAddress, sizeOf } from '../../proto/model/network/cidr.ts';
import { probePriority } from '../../proto/model/network/probe-marks.ts';
import * as nft from '../host/index.ts';
import type { ConntrackField, KernelRequest, NftChain, NftExpression, NftSet, NftTable } from '../host/index.ts';
import { parseSubnets } from '../network/ip.ts';
import { withoutPrefixLength } from '../network/records.ts';

export type Family = NftTable['family'];
/** Whether the container opened the connection or accepted it. */
export type Side = 'outbound' | 'inbound';
export type Direction = keyof typeof nft.conntrackDirection;

export const sides: readonly Side[] = ['outbound', 'inbound'];
/**
 * The maximum number of elements in each counter set, of which a TCP flow takes two. This is the most that fits the kernel's hash table of
 * 4,096 buckets.
 */
export const elementsMax = 3072;
/** Set in the status of an outbound counter if the container forwarded the packets. Conntrack does not use this bit. */
export const forwardedBit = 0x4000_0000;

/** The priority of the counting chains. They run after DNAT to a task, and before the rule that rejects a virtual IP without tasks. */
const priority = -50;
const state = {
  established: Buffer.from([2, 0, 0, 0]),
  related: Buffer.from([4, 0, 0, 0]),
  new: Buffer.from([8, 0, 0, 0]),
};
const loopback = { ipv4: Buffer.from([127]), ipv6: nft.addressBytes('::1') };
/**
 * For each family, the ICMP protocol number and the codes that count as a rejection: "port unreachable" and "administratively prohibited".
 */
const icmp = { ipv4: { protocol: 1, rejections: [3, 10, 13] }, ipv6: { protocol: 58, rejections: [1, 4] } };
const probeMark = Buffer.from(Uint32Array.of(probePriority).buffer);
const tcp = { protocol: 6, flagsOffset: 13, syn: 2 };
const udp = { protocol: 17 };
/** The packet type of a frame that was addressed to this interface alone. */
const unicastType = 0;
const protocolNames: Readonly<Record<number, string>> = { 1: 'icmp', 6: 'tcp', 17: 'udp', 58: 'icmp', 132: 'sctp' };

export const flowTable = (family: Family): NftTable => ({ family, name: 'tallship-flows' });
/** Each set is one object for all containers, so that the request that reads it is encoded once. */
const sets: Record<Family, Record<string, NftSet>> = { ipv4: {}, ipv6: {} };
const setOf = (family: Family, name: string): NftSet => (sets[family][name] ??= { table: flowTable(family), name });
export const flowSet = (family: Family, side: Side, direction: Direction): NftSet =>
  setOf(family, `${side}-${direction}`);
/** Counts, by conntrack status alone, the packets for which the other sets had no room. */
export const overflowSet = (family: Family): NftSet => setOf(family, 'overflow');

export interface FlowKey {
  /** The address of the other end, after load balancing. */
  readonly peer: string;
  /** The address that the client connected to, which may be a virtual IP. */
  readonly target: string;
  readonly protocol: string;
  readonly port: number;
}

/**
 * The conntrack fields that make up a counter's key. The source port is left out, so the kernel adds up all connections of a flow. The
 * status separates handshakes from data.
 */
function keyFields(family: Family, side: Side, port: ConntrackField = nft.conntrackField.port): ConntrackField[] {
  const { protocol, status } = nft.conntrackField;
  const peer = nft.conntrackAddress(family, side === 'outbound' ? 'reply' : 'original', 'source');
  return [peer, nft.conntrackAddress(family, 'original', 'destination'), protocol, port, status];
}

export const protocolName = (number: number): string => protocolNames[number] ?? String(number);

export function parseKey(key: Buffer): FlowKey {
  const addressBytes = (key.length - 12) / 2;
  const protocol = protocolName(key.readUInt8(2 * addressBytes));
  return {
    peer: nft.readAddress(key.subarray(0, addressBytes)),
    target: nft.readAddress(key.subarray(addressBytes, 2 * addressBytes)),
    protocol,
    port: protocol === 'icmp' ? 0 : key.readUInt16BE(2 * addressBytes + 4),
  };
}

type Hook = 'input' | 'output';

const hooks: readonly Hook[] = ['output', 'input'];
const baseChains = [...hooks, 'forward'] as const;
const inboundDirection: Readonly<Record<Hook, Direction>> = { input: 'original', output: 'reply' };
/** The name of a hook's chain with the checks that packets of established connections skip. */
const exceptionsOf = (at: Hook): string => `${at}-exceptions`;
const sideOf = (at: Hook, direction: Direction): Side => (direction === inboundDirection[at] ? 'inbound' : 'outbound');
/** The name of the chain that counts a forwarded packet as if the container had received (`input`) or sent (`output`) it. */
const forwardedAs = (at: Hook): string => `forwarded-${at}`;
const chainOf = (family: Family, name: string): NftChain => ({ table: flowTable(family), name });
/** Caches the encoded requests that are the same for all containers. */
const rendered: Record<'table' | 'rules' | 'unheard', Partial<Record<Family, readonly KernelRequest[]>>> = {
  table: {},
  rules: {},
  unheard: {},
};

/** Creates the table in a container's namespace, without the rules of its base chains. */
export function flowTableRequests(family: Family): readonly KernelRequest[] {
  return (rendered.table[family] ??= [
    nft.newTable(flowTable(family)),
    ...sides.flatMap((side) =>
      (['original', 'reply'] as const).map((direction) =>
        nft.newCounterSet(flowSet(family, side, direction), keyFields(family, side), elementsMax),
      ),
    ),
    nft.newCounterSet(overflowSet(family), [nft.conntrackField.status], 64),
    ...baseChains.map((at) => nft.newChain(chainOf(family, at), { type: 'filter', priority, at })),
    ...hooks.flatMap((at) => exceptionChain(family, at)),
    ...hooks.flatMap((at) => forwardedChain(family, at)),
  ]);
}

/** Leaves out the copies of a datagram for which the container has no socket, because a broadcast reaches every container. */
export function unheardCopyRequests(family: Family): readonly KernelRequest[] {
  return (rendered.unheard[family] ??= [[nft.loadTransparent, nft.leaveChain], [nft.acceptPacket]].map((ending) =>
    nft.newRule(chainOf(family, exceptionsOf('input')), [
      nft.loadPacketType,
      nft.differsFrom(byte(unicastType)),
      nft.loadProtocol,
      nft.matches(byte(udp.protocol)),
      ...ending,
    ]),
  ));
}

export const flushRuleRequests = (family: Family): KernelRequest[] =>
  baseChains.map((at) => nft.flushChain(chainOf(family, at)));

/** A container's place on an overlay network. */
export interface OverlayAddress {
  /** The container's address, with the length of its subnet's prefix. */
  readonly address: string;
  /** The address from which the host's own connections come, or empty if the network has no gateway. */
  readonly gateway: string;
}

/**
 * Builds the counting rules, which never drop or change a packet. Connections from other containers on an overlay network are counted only
 * at their source, which halves the cost. A forwarded packet counts where it passes one of `devices`, the interfaces on the container's
 * networks, because that is where a policy judges it.
 */
export function flowRuleRequests(
  family: Family,
  overlayAddresses: readonly OverlayAddress[],
  devices: readonly string[],
): KernelRequest[] {
  const forwarding = hooks.flatMap((at) =>
    devices.map((device) =>
      nft.newRule(chainOf(family, 'forward'), [...nft.passesInterface(at, device), nft.jumpTo(forwardedAs(at))]),
    ),
  );
  const skipping = hooks.flatMap((at) => overlayAddresses.flatMap((one) => skippingRules(family, at, one)));
  return [...forwarding, ...skipping, ...(rendered.rules[family] ??= hooks.flatMap((at) => countingRules(family, at)))];
}

function skippingRules(family: Family, at: Hook, { address, gateway }: OverlayAddress): KernelRequest[] {
  const [source, destination] = [nft.loadSource(family), nft.loadDestination(family)];
  const [own, peer] = at === 'input' ? [destination, source] : [source, destination];
  return parseSubnets([address]).map((subnet) => {
    const bytesAt = (offset: bigint): Buffer =>
      nft.addressBytes(formatAddress({ family: subnet.family, value: subnet.base + offset }));
    return nft.newRule(chainOf(family, at), [
      own,
      nft.matches(nft.addressBytes(withoutPrefixLength(address))),
      peer,
      nft.isBetween(bytesAt(0n), bytesAt(sizeOf(subnet) - 1n)),
      ...(gateway === '' ? [] : [nft.differsFrom(nft.addressBytes(gateway))]),
      ...inDirection(inboundDirection[at]),
      nft.acceptPacket,
    ]);
  });
}

const byte = (value: number): Buffer => Buffer.from([value]);

const inDirection = (direction: Direction): NftExpression[] => [
  nft.loadConntrack(nft.conntrackField.direction),
  nft.matches(byte(nft.conntrackDirection[direction])),
];

function countingRules(family: Family, at: Hook): KernelRequest[] {
  const chain = chainOf(family, at);
  const counting = (['original', 'reply'] as const).map((direction) => {
    const side = sideOf(at, direction);
    return [...inDirection(direction), ...nft.countIn(flowSet(family, side, direction).name, keyFields(family, side))];
  });
  const ignored = [
    [nft.loadConntrack(nft.conntrackAddress(family, 'original', 'destination')), nft.matches(loopback[family])],
    [nft.loadConntrack(nft.conntrackField.mark), nft.matches(probeMark)],
  ];
  return [
    nft.newRule(chain, checkExceptions(at)),
    ...[...ignored, ...counting].map((rule) => nft.newRule(chain, [...rule, nft.acceptPacket])),
    nft.newRule(chain, countOverflow(family)),
  ];
}

const checkExceptions = (at: Hook): NftExpression[] => [
  nft.loadConntrack(nft.conntrackField.state),
  nft.differsFrom(state.established),
  nft.jumpTo(exceptionsOf(at)),
];

const countOverflow = (family: Family): NftExpression[] =>
  nft.countIn(overflowSet(family).name, [nft.conntrackField.status]);

/** The chain returns after counting, because a packet that is forwarded between the container's networks belongs to two flows. */
function forwardedChain(family: Family, at: Hook): KernelRequest[] {
  const chain = chainOf(family, forwardedAs(at));
  const { protocol, port, translatedPort } = nft.conntrackField;
  const counting = (['original', 'reply'] as const).flatMap((direction) => {
    const side = sideOf(at, direction);
    const flags = side === 'outbound' ? forwardedBit : 0;
    const countBy = (field: ConntrackField, ...conditions: NftExpression[]): NftExpression[] => [
      ...inDirection(direction),
      ...conditions,
      ...nft.countIn(flowSet(family, side, direction).name, keyFields(family, side, field), flags),
      nft.leaveChain,
    ];
    if (side === 'inbound') return [countBy(port)];
    // A container that forwards a port may change its number, and the policy sees the new one.
    const icmpNumber = byte(icmp[family].protocol);
    return [
      countBy(translatedPort, nft.loadConntrack(protocol), nft.differsFrom(icmpNumber)),
      countBy(port, nft.loadConntrack(protocol), nft.matches(icmpNumber)),
    ];
  });
  // The kernel refuses a jump from the `forward` hook to the exceptions of `input`, because they look up sockets.
  const rules = [checkExceptions('output'), ...counting, countOverflow(family)];
  return [nft.newChain(chain), ...rules.map((rule) => nft.newRule(chain, rule))];
}

function exceptionChain(family: Family, at: Hook): KernelRequest[] {
  const chain = chainOf(family, exceptionsOf(at));
  const packets = (wanted: Buffer, protocol: number): NftExpression[] => [
    nft.loadConntrack(nft.conntrackField.state),
    nft.matches(wanted),
    nft.loadProtocol,
    nft.matches(byte(protocol)),
  ];
  const { protocol, rejections } = icmp[family];
  const rules = [
    // Mark the connection of a diagnostic probe, because its replies do not carry the probe's priority.
    ...(at === 'output' ? [[nft.loadPriority, nft.matches(probeMark), nft.setConntrackMark]] : []),
    // Skip new TCP packets without SYN. Conntrack picks up stray segments as new connections, but they are not connection attempts.
    [
      ...packets(state.new, tcp.protocol),
      nft.loadTransportByte(tcp.flagsOffset),
      nft.maskWith(byte(tcp.syn)),
      nft.matches(byte(0)),
    ],
    // Skip ICMP errors other than rejections, because an error such as "host unreachable" is not a reply.
    [
      ...packets(state.related, protocol),
      ...rejections.flatMap((code) => [nft.loadTransportByte(1), nft.differsFrom(byte(code))]),
    ],
  ];
  return [nft.newChain(chain), ...rules.map((rule) => nft.newRule(chain, [...rule, nft.acceptPacket]))];
}
