import type { HopObservation } from '../../proto/model/index.ts';
import { addressBytes } from '../host/index.ts';
import type { PacketCondition } from '../host/index.ts';
import { familyOf } from './ip.ts';

/** PURE. Packets between two addresses, on their own or inside a tunnel's packets. */

export interface Flow {
  /** Empty for any: hosts put their own address in its place for what leaves the cluster. */
  readonly from: string;
  readonly to: string;
}

/** One packet of a flow. */
export interface FlowPacket extends Pick<HopObservation, 'way' | 'tunnelled'> {
  /** The port at the end where the flow begins; meaningless but for TCP and UDP. */
  readonly port: number;
}

const headers = {
  ipv4: { version: 0x40, protocol: 9, source: 12, destination: 16, bytes: 20 },
  ipv6: { version: 0x60, protocol: 6, source: 8, destination: 24, bytes: 40 },
} as const;
const udp = 17;
/** Between the outer header of IP and the inner one: UDP, VXLAN (RFC 7348) and Ethernet. */
const tunnelBytes = 8 + 8 + 14;

/** Where the header may begin, and what must stand before it. */
const places = [
  { start: 0, before: [] },
  ...Object.values(headers).map((outer) => ({
    start: outer.bytes + tunnelBytes,
    before: [
      { at: 0, size: 1, mask: 0xf0, value: outer.version },
      { at: outer.protocol, size: 1, value: udp },
    ] as const,
  })),
];

/** For the kernel to choose the flow's packets by; a short packet fails before anything behind its end is looked at. */
export function patternsOf({ from, to }: Flow, vxlanPort: number): PacketCondition[][] {
  const header = headers[familyOf(to)];
  const holds = (at: number, address: string): PacketCondition[] => {
    const bytes = bytesOf(address);
    return Array.from({ length: bytes.length / 4 }, (_, word) => ({
      at: at + 4 * word,
      size: 4,
      value: bytes.readUInt32BE(4 * word),
    }));
  };
  return places.flatMap(({ start, before }) =>
    [
      [from, to],
      [to, from],
    ].map(([source = '', destination = '']) => [
      ...before,
      ...(start === 0 ? [] : [{ at: start - tunnelBytes + 2, size: 2, value: vxlanPort } as const]),
      { at: start, size: 1, mask: 0xf0, value: header.version } as const,
      ...holds(start + header.source, source),
      ...holds(start + header.destination, destination),
    ]),
  );
}

/** Undefined for a packet of no such flow. */
export function readPacket({ from, to }: Flow, packet: Buffer): FlowPacket | undefined {
  const header = headers[familyOf(to)];
  const [own, other] = [bytesOf(from), bytesOf(to)];
  for (const { start } of places) {
    const hasAt = (at: number, address: Buffer): boolean =>
      packet.subarray(start + at, start + at + address.length).equals(address);
    const there = hasAt(header.source, own) && hasAt(header.destination, other);
    if (!there && !(hasAt(header.source, other) && hasAt(header.destination, own))) continue;
    const portAt = start + header.bytes + (there ? 0 : 2);
    const port = packet.length < portAt + 2 ? 0 : packet.readUInt16BE(portAt);
    return { way: there ? 'there' : 'back', tunnelled: start > 0, port };
  }
  return undefined;
}

const bytesOf = (address: string): Buffer => (address === '' ? Buffer.alloc(0) : addressBytes(address));
