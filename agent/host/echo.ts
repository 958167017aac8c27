import { closeSync } from 'node:fs';
import { randomInt } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { checked } from './libc.ts';
import { inNamespace } from './namespace.ts';
import { addressBytes } from './netlink/index.ts';
import { streamOver } from './packet-socket.ts';
import { setDontFragment, optionsOf } from './path-mtu.ts';
import { socketAddress } from './sockets.ts';
import { connect, sendTo, socketCall } from './socket-calls.ts';

const rawNotWaitingCloseOnExec = 3 | 0o4000 | 0o2000000;
const families = {
  /** RFC 792; a raw socket gives the header of IP, too. */
  ipv4: { domain: 2, protocol: 1, request: 8, reply: 0, withHeader: true },
  /** RFC 4443; the kernel writes the checksum. */
  ipv6: { domain: 10, protocol: 58, request: 128, reply: 129, withHeader: false },
} as const;
type Family = (typeof families)[keyof typeof families];

export interface EchoOptions {
  /** Path of the network namespace to ask from; the agent's own when absent. */
  readonly namespace?: string | undefined;
  /** Size of request and answer with all headers of IP; as small as can be when absent. */
  readonly bytes?: number;
}

/** Whether the host with this address answers an echo request: its kernel does, whatever runs there. */
export async function answersEcho(address: string, waitLimitMs: number, options: EchoOptions = {}): Promise<boolean> {
  const { namespace, bytes = 0 } = options;
  const family = isIPv6(address) ? families.ipv6 : families.ipv4;
  const socket = namespace === undefined ? openRaw(family) : inNamespace(namespace, () => openRaw(family));
  setDontFragment(socket, address);
  const id = randomInt(1, 0xf000);
  const answered = Promise.withResolvers<boolean>();
  try {
    const name = socketAddress(address, 0);
    if (connect(socket, name, name.length) !== 0) return false;
    const buffer = Buffer.alloc(1500);
    const callback = (bytes: number): boolean => {
      if (isReply(buffer.subarray(0, bytes), id, family)) answered.resolve(true);
      return true;
    };
    const stream = streamOver(socket, { buffer, callback }).on('error', () => answered.resolve(false));
    const timeouts = setTimeout(() => answered.resolve(false), waitLimitMs);
    const rest = Buffer.alloc(Math.max(0, bytes - optionsOf(address).headers));
    stream.write(Buffer.concat([requestOf(id, family), rest]));
    const result = await answered.promise;
    clearTimeout(timeouts);
    stream.destroy();
    return result;
  } finally {
    closeSync(socket);
  }
}

function openRaw({ domain, protocol }: Family): number {
  return checked(socketCall(domain, rawNotWaitingCloseOnExec, protocol), 'open an ICMP socket');
}

/**
 * Tells the kernel how many bytes the path from an IPv4 address of this host to another carries, in the words of the router that should have
 * done so ("fragmentation needed", RFC 1191). The kernel believes it for ten minutes.
 */
export function notePathMtu(from: string, to: string, mtu: number): void {
  const refused = Buffer.alloc(20);
  refused.writeUInt8(0x45, 0);
  refused.writeUInt8(families.ipv4.protocol, 9);
  refused.set([...addressBytes(from), ...addressBytes(to)], 12);
  const head = Buffer.from([3, 4, 0, 0, 0, 0, mtu >> 8, mtu & 0xff]);
  const message = Buffer.concat([head, refused, requestOf(0, families.ipv4)]);
  message.writeUInt16BE(checksum(message), 2);
  const socket = openRaw(families.ipv4);
  try {
    const name = socketAddress(from, 0);
    sendTo(socket, message, message.length, 0, name, name.length);
  } finally {
    closeSync(socket);
  }
}

/** RFC 1071. */
function checksum(data: Buffer): number {
  let sum = 0;
  for (let at = 0; at < data.length; at += 2) sum += data.readUInt16BE(at);
  return 0xffff - (sum % 0xffff);
}

/** Type, code, checksum, identifier, and a sequence number of 0. */
function requestOf(id: number, { request }: Family): Buffer {
  const packet = Buffer.alloc(8);
  packet.writeUInt8(request, 0);
  packet.writeUInt16BE(0xffff - (((request << 8) + id) % 0xffff), 2);
  packet.writeUInt16BE(id, 4);
  return packet;
}

function isReply(packet: Buffer, id: number, { reply, withHeader }: Family): boolean {
  const start = withHeader ? ((packet[0] ?? 0) & 15) * 4 : 0;
  return packet.length >= start + 8 && packet[start] === reply && packet.readUInt16BE(start + 4) === id;
}
