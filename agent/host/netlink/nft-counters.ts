import { memoize } from '../../../proto/base/memoize.ts';
import {
  change,
  expression,
  getElements,
  messageBody,
  named,
  numbered,
  type AnyNftTable,
  type NftExpression,
  type NftSet,
} from './nftables.ts';
import type { KernelRequest, Netlink } from './socket.ts';
import { decodeAttributes, decodeList, nestedFlag } from './wire.ts';

/** nftables sets that rules fill with packet counters, keyed by conntrack fields. Numbers are from linux/netfilter/nf_tables.h. */

export interface ConntrackField {
  /** The kernel's number for the conntrack field (NFT_CT_*). */
  readonly key: number;
  readonly direction?: number;
  /** The field's size in a set's key. It is a multiple of 4, because shorter values are padded. */
  readonly bytes: number;
  /** The nftables data type, which tells the `nft` program how to print the field. */
  readonly type: number;
}

export const conntrackDirection = { original: 0, reply: 1 } as const;

export const conntrackField = {
  state: { key: 0, bytes: 4, type: 26 },
  direction: { key: 1, bytes: 4, type: 27 },
  // The status field is declared with the data type of a mark, because nft 1.0.6 aborts on a key that contains the status type.
  status: { key: 2, bytes: 4, type: 19 },
  mark: { key: 3, bytes: 4, type: 19 },
  protocol: { key: 10, bytes: 4, type: 12 },
  port: { key: 12, direction: conntrackDirection.original, bytes: 4, type: 13 },
  /** The destination port after DNAT. For ICMP, it is the ID of an echo request. */
  translatedPort: { key: 11, direction: conntrackDirection.reply, bytes: 4, type: 13 },
} as const satisfies Record<string, ConntrackField>;

export function conntrackAddress(
  family: 'ipv4' | 'ipv6',
  direction: keyof typeof conntrackDirection,
  end: 'source' | 'destination',
): ConntrackField {
  const source = family === 'ipv4' ? { key: 19, bytes: 4, type: 7 } : { key: 21, bytes: 16, type: 8 };
  return { ...source, key: source.key + (end === 'source' ? 0 : 1), direction: conntrackDirection[direction] };
}

/** NFT_REG32_00, the first four bytes of the register that `matches` reads. */
const register = 8;
const dynamicSetFlag = 0x20;

export const keyBytes = (fields: readonly ConntrackField[]): number =>
  fields.reduce((total, { bytes }) => total + bytes, 0);

/** Creates a dynamic set whose key is the concatenation of `fields`. The `nft` program can print keys of up to five fields. */
export function newCounterSet({ table, name }: NftSet, fields: readonly ConntrackField[], size: number): KernelRequest {
  const keyType = fields.reduce((all, { type }) => (all << 6) | type, 0);
  return change('newSet', table, `set ${name}`, [
    named(2, name),
    ...numbered([3, dynamicSetFlag], [4, keyType], [5, keyBytes(fields)], [10, 0]),
    { type: 9, value: numbered([1, size]) },
  ]);
}

export function loadConntrack({ key, direction }: ConntrackField, offsetBytes: number = 0): NftExpression {
  const tuple = direction === undefined ? [] : [{ type: 3, value: Buffer.from([direction]) }];
  return expression('ct', [...numbered([1, register + offsetBytes / 4], [2, key]), ...tuple]);
}

/** Stores the register in the connection's mark. */
export const setConntrackMark: NftExpression = expression('ct', numbered([2, conntrackField.mark.key], [4, register]));

/** Loads the packet's priority, in host byte order. */
export const loadPriority: NftExpression = expression('meta', numbered([1, register], [2, 2]));

/** Loads one byte that says how the frame was addressed (PACKET_* in linux/if_packet.h). */
export const loadPacketType: NftExpression = expression('meta', numbered([1, register], [2, 19]));

/**
 * Counts the packet under its key. The rule continues only if the set had room. The bits of `flags` are flipped in the key's last four
 * bytes, in host byte order, so that rules can share a set and still be told apart.
 */
export function countIn(set: string, fields: readonly ConntrackField[], flags: number = 0): NftExpression[] {
  const last = register + keyBytes(fields) / 4 - 1;
  return [
    ...fields.map((field, index) => loadConntrack(field, keyBytes(fields.slice(0, index)))),
    ...(flags === 0 ? [] : [bitwise(last, Buffer.alloc(4, 0xff), Buffer.from(Uint32Array.of(flags).buffer))]),
    expression('dynset', [
      named(1, set),
      ...numbered([3, 0], [4, register]),
      { ...expression('counter', []), type: 7 | nestedFlag },
    ]),
  ];
}

export const loadTransportByte = (offset: number): NftExpression =>
  expression('payload', numbered([1, register], [2, 2], [3, offset], [4, 1]));

export const loadSource = (family: 'ipv4' | 'ipv6'): NftExpression =>
  expression(
    'payload',
    numbered([1, register], [2, 1], [3, family === 'ipv4' ? 12 : 8], [4, family === 'ipv4' ? 4 : 16]),
  );

const bitwise = (target: number, mask: Buffer, xor: Buffer): NftExpression =>
  expression('bitwise', [
    ...numbered([1, target], [2, target], [3, mask.length]),
    { type: 4, value: [{ type: 1, value: mask }] },
    { type: 5, value: [{ type: 1, value: xor }] },
  ]);

export const maskWith = (mask: Buffer): NftExpression => bitwise(register, mask, Buffer.alloc(mask.length));

export const differsFrom = (value: Buffer): NftExpression =>
  expression('cmp', [...numbered([1, register], [2, 1]), { type: 3, value: [{ type: 1, value }] }]);

/** The `accept` verdict. It ends the current base chain, but other tables still see the packet. */
export const acceptPacket: NftExpression = expression('immediate', [
  ...numbered([1, 0]),
  { type: 2, value: [{ type: 2, value: numbered([1, 1]) }] },
]);

/** The `return` verdict, which continues in the calling chain. */
export const leaveChain: NftExpression = expression('immediate', [
  ...numbered([1, 0]),
  { type: 2, value: [{ type: 2, value: numbered([1, -5]) }] },
]);

export interface SetCounter {
  readonly key: Buffer;
  readonly packets: number;
  readonly bytes: number;
}

interface CounterSet {
  readonly table: AnyNftTable;
  readonly name: string;
}

const elementsQuery = memoize(({ table, name }: CounterSet) => messageBody(table, [named(2, name)]));

/**
 * Reads the counters of a set's elements, or throws ENOENT if there is no such set. While the kernel resizes the set, an element may be
 * missing or repeated.
 */
export async function readCounters(netlink: Netlink, set: CounterSet): Promise<SetCounter[]> {
  const messages = await netlink.dumpInline(getElements, elementsQuery(set));
  return messages.flatMap(({ body }) => decodeList(decodeAttributes(body.subarray(4)).get(3)).flatMap(parseCounter));
}

function parseCounter(element: Buffer): SetCounter[] {
  const parts = decodeAttributes(element);
  const counter = decodeAttributes(decodeAttributes(parts.get(7)).get(2));
  const [key, bytes, packets] = [decodeAttributes(parts.get(1)).get(1), counter.get(1), counter.get(2)];
  if (key === undefined || bytes?.length !== 8 || packets?.length !== 8) return [];
  return [{ key, packets: Number(packets.readBigUInt64BE()), bytes: Number(bytes.readBigUInt64BE()) }];
}
