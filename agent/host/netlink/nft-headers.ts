import { expression, matches, numbered, register, secondRegister, type NftExpression } from './nftables.ts';
import { text } from './wire.ts';

/** nftables expressions that read and rewrite a packet's headers. */

type Family = 'ipv4' | 'ipv6';
type End = 'source' | 'destination';

/** A place in a packet, and how the checksums change with it, as the attributes NFTA_PAYLOAD_* of the kernel. */
export interface PacketField {
  readonly base: number;
  readonly offset: number;
  readonly bytes: number;
  /** The offset from `base` of a checksum that covers the field. */
  readonly checksumOffset?: number;
  /** Whether the transport protocol's checksum covers the field too. */
  readonly isInPseudoHeader?: boolean;
}

const bases = { network: 1, transport: 2 };
const ipHeaders = {
  ipv4: { source: 12, destination: 16, bytes: 4, hopLimit: 8 },
  ipv6: { source: 8, destination: 24, bytes: 16, hopLimit: 7 },
} as const;
const ipv4ChecksumOffset = 10;
const icmpHeader = { checksumOffset: 2, bytes: 8 };

export const icmpType: PacketField = { base: bases.transport, offset: 0, bytes: 1 };

function ipField(family: Family, offset: number, bytes: number): PacketField {
  return { base: bases.network, offset, bytes, ...(family === 'ipv4' && { checksumOffset: ipv4ChecksumOffset }) };
}

export function addressField(family: Family, end: End): PacketField {
  const { [end]: offset, bytes } = ipHeaders[family];
  return { ...ipField(family, offset, bytes), isInPseudoHeader: true };
}

/** The hop limit, which IPv4 calls the time to live. */
export const hopLimitField = (family: Family): PacketField => ipField(family, ipHeaders[family].hopLimit, 1);

/** An address in the IP header that an ICMP error quotes. Writing it updates the checksum in the ICMP header. */
export function quotedAddressField(family: Family, end: End): PacketField {
  const { [end]: offset, bytes } = ipHeaders[family];
  return { base: bases.transport, offset: icmpHeader.bytes + offset, bytes, checksumOffset: icmpHeader.checksumOffset };
}

export function loadField({ base, offset, bytes }: PacketField, into: number = register): NftExpression {
  return expression('payload', numbered([1, into], [2, base], [3, offset], [4, bytes]));
}

/** Writes a register to the packet, and updates the checksums. */
export function storeField(field: PacketField, from: number = register): NftExpression {
  const { base, offset, bytes, checksumOffset, isInPseudoHeader } = field;
  return expression('payload', [
    ...numbered([5, from], [2, base], [3, offset], [4, bytes]),
    ...(checksumOffset === undefined ? [] : numbered([6, 1], [7, checksumOffset])),
    ...(isInPseudoHeader === true ? numbered([8, 1]) : []),
  ]);
}

const icmpChecksum = { base: bases.transport, offset: icmpHeader.checksumOffset, bytes: 2 };
const quotedChecksum = { ...icmpChecksum, offset: icmpHeader.bytes + ipv4ChecksumOffset };

/**
 * Exchanges the checksum of an ICMP error with that of the IPv4 header that it quotes. Do that before and after changing a quoted address,
 * because the quoted checksum is the one to update, and the kernel updates a checksum only in the transport header. The two changes cancel
 * in the ICMP checksum.
 */
export const swapChecksums: readonly NftExpression[] = [
  loadField(icmpChecksum),
  loadField(quotedChecksum, secondRegister),
  storeField(quotedChecksum),
  storeField(icmpChecksum, secondRegister),
];

/** Matches if the register lies between two values, or equals one of them. */
export const isBetween = (first: Uint8Array, last: Uint8Array): NftExpression =>
  expression('range', [
    ...numbered([1, register], [2, 0]),
    { type: 3, value: [{ type: 1, value: first }] },
    { type: 4, value: [{ type: 1, value: last }] },
  ]);

const markKey = 3;
export const loadMark: NftExpression = expression('meta', numbered([1, register], [2, markKey]));
export const storeMark: NftExpression = expression('meta', numbered([3, register], [2, markKey]));

/** Matches the name of the interface that received the packet, or that will send it. */
export function passesInterface(way: 'input' | 'output', name: string): NftExpression[] {
  return [expression('meta', numbered([1, register], [2, way === 'input' ? 6 : 7])), matches(text(name))];
}

export const dropPacket: NftExpression = expression('immediate', [
  ...numbered([1, 0]),
  { type: 2, value: [{ type: 2, value: numbered([1, 0]) }] },
]);
