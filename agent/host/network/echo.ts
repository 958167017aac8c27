import { randomInt } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { probeEchoMark, probePriority } from '../../../proto/model/network/probe-marks.ts';
import { Burst } from './burst.ts';
import type { BurstOptions, BurstResult } from './burst.ts';
import { Descriptor } from '../descriptors.ts';
import { checked } from '../libc.ts';
import { inNamespace } from '../namespace.ts';
import { addressBytes } from '../netlink/index.ts';
import { attachFilter } from './packet-tap.ts';
import { setDontFragment, optionsOf } from './path-mtu.ts';
import { RawReader } from './raw-socket.ts';
import { socketAddress } from './sockets.ts';
import { connect, sendTo, setOption, socketCall } from './socket-calls.ts';

const rawNonBlockingCloseOnExec = 3 | 0o4000 | 0o2000000;
const families = {
  /** ICMP (RFC 792). A raw IPv4 socket also delivers the IP header. */
  ipv4: { protocol: 1, request: 8, reply: 0, withHeader: true },
  /** ICMPv6 (RFC 4443). The kernel computes the checksum. */
  ipv6: { protocol: 58, request: 128, reply: 129, withHeader: false },
} as const;
type Family = (typeof families)[keyof typeof families];

const familyOf = (address: string): Family => (isIPv6(address) ? families.ipv6 : families.ipv4);

export interface EchoOptions extends BurstOptions {
  /** Path of the network namespace to send from; the agent's own when absent. */
  readonly namespace?: string | undefined;
  /** The ICMP identifier; random when absent. */
  readonly id?: number | undefined;
}

/** Sends ICMP echo requests with the DF bit set. Without a route, `sent` is 0. */
export async function sendEchoes(address: string, options: EchoOptions): Promise<BurstResult> {
  const { namespace, bytes = 0, id = randomInt(1, 0xe000) } = options;
  const family = familyOf(address);
  const socket = openRaw(address, family.protocol, namespace);
  const burst = new Burst(options);
  using reader = new RawReader(socket, (packet) => {
    if (isReply(packet, id, family)) burst.countReply();
  });
  // Filter for this burst's replies, because a raw socket receives all ICMP from the peer. While the agent stalls, packets of concurrent
  // probes would otherwise fill the queue and displace the replies.
  const start = family.withHeader ? 20 : 0;
  attachFilter(socket, [
    [
      { at: start, size: 1, value: family.reply },
      { at: start + 4, size: 2, value: id },
    ],
  ]);
  setDontFragment(socket, address);
  markAsProbe(socket);
  const name = socketAddress(address, 0);
  if (connect(socket, name, name.length) !== 0) return { sent: 0, received: 0 };
  const padding = Buffer.alloc(Math.max(0, bytes - optionsOf(address).headers));
  const send = (sequence: number): void => {
    const packet = Buffer.concat([requestOf(family, id, (probeEchoMark << 8) | (sequence & 0xff)), padding]);
    sendTo(socket, packet, packet.length, 0, name, name.length);
  };
  return await burst.run(send, () => reader.drain());
}

/** A raw socket in the family of `address`. */
export function openRaw(address: string, protocol: number, namespace: string | undefined): number {
  return inNamespace(namespace, () =>
    checked(socketCall(isIPv6(address) ? 10 : 2, rawNonBlockingCloseOnExec, protocol), 'open a raw socket'),
  );
}

/**
 * Sets a socket's SO_PRIORITY to `probePriority`, so that a container's flow counters ignore the probes that are sent from its namespace.
 */
export function markAsProbe(socket: number): void {
  const [level, priority] = [1, 12];
  setOption(socket, level, priority, probePriority);
}

/**
 * Sets TCP_DEFER_ACCEPT on a client's socket. Linux then holds back the last ACK of the handshake for about 200 ms, and the server accepts
 * no connection if the client resets it before that.
 */
export function deferHandshakeAck(socket: number): void {
  const [level, deferAccept] = [6, 9];
  setOption(socket, level, deferAccept, 1);
}

/**
 * Lowers the kernel's path MTU from the local address `from` to `to`, by sending this host the ICMP error that a router should have
 * sent (RFC 1191, RFC 8201). The kernel caches the value for ten minutes.
 */
export function notePathMtu(from: string, to: string, mtu: number, namespace?: string): void {
  const tooBig = isIPv6(to) ? [2, 0] : [3, 4];
  const message = Buffer.concat([Buffer.from([...tooBig, 0, 0, 0, 0, mtu >> 8, mtu & 0xff]), echoPacket(from, to, 0)]);
  message.writeUInt16BE(checksum(message), 2);
  using socket = new Descriptor(openRaw(to, familyOf(to).protocol, namespace));
  const name = socketAddress(from, 0);
  sendTo(socket.fd, message, message.length, 0, name, name.length);
}

/** An echo request with enough of an IP header to be recognized, but not to be routed. */
export function echoPacket(from: string, to: string, id: number): Buffer {
  const family = familyOf(to);
  const header = isIPv6(to)
    ? [0x60, 0, 0, 0, 0, 8, family.protocol, 0]
    : [0x45, 0, 0, 28, 0, 0, 0, 0, 0, family.protocol, 0, 0];
  return Buffer.concat([Buffer.from(header), addressBytes(from), addressBytes(to), requestOf(family, id, 0)]);
}

/** The ICMP header of an echo request to `address`. */
export function echoRequest(address: string, id: number, sequence: number): Buffer {
  return requestOf(familyOf(address), id, sequence);
}

/** Computes the Internet checksum (RFC 1071). */
export function checksum(data: Buffer): number {
  let sum = 0;
  for (let at = 0; at < data.length; at += 2) sum += data.readUInt16BE(at);
  return 0xffff - (sum % 0xffff);
}

function requestOf({ request }: Family, id: number, sequence: number): Buffer {
  const packet = Buffer.alloc(8);
  packet.writeUInt8(request, 0);
  packet.writeUInt16BE(id, 4);
  packet.writeUInt16BE(sequence, 6);
  packet.writeUInt16BE(checksum(packet), 2);
  return packet;
}

function isReply(packet: Buffer, id: number, { reply, withHeader }: Family): boolean {
  const start = withHeader ? ((packet[0] ?? 0) & 15) * 4 : 0;
  return packet.length >= start + 8 && packet[start] === reply && packet.readUInt16BE(start + 4) === id;
}
