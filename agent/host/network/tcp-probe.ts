import { isIPv6 } from 'node:net';
import { Burst, type BurstOptions, type BurstResult } from './burst.ts';
import { Descriptor } from '../descriptors.ts';
import { checksum, markAsProbe, openRaw } from './echo.ts';
import { addressBytes, readAddress, type SocketEnds } from '../netlink/index.ts';
import { attachFilter, type PacketCondition } from './packet-tap.ts';
import { setDontFragment } from './path-mtu.ts';
import { RawReader } from './raw-socket.ts';
import { bind, connect, receiveFrom, sendTo } from './socket-calls.ts';
import { socketAddress } from './sockets.ts';

/**
 * Sends probes of any size inside an established TCP connection. Like a keep-alive (RFC 9293, 3.8.4), each probe has an old sequence
 * number, so the peer's kernel discards it and answers with an ACK. The probes therefore pass the connection's NAT and firewall rules, no
 * application receives them, and a busy process cannot delay the answers.
 */

export interface TcpEnd {
  /** Path of the network namespace; the agent's own when absent. */
  readonly namespace?: string | undefined;
  readonly address: string;
}

/** One end's view of a connection, right after the handshake. */
export interface TcpConnection extends TcpEnd {
  readonly port: number;
  readonly peer: string;
  readonly peerPort: number;
  readonly sendNext: number;
  readonly receiveNext: number;
  /** The size of the largest IP packet that the peer accepts, derived from its MSS after any clamping on the way. */
  readonly bytesMax: number;
}

const protocol = 6;
const headerBytes = 20;
const flag = { fin: 1, syn: 2, reset: 4, ack: 16 };
const offset = { source: 0, destination: 2, sequence: 4, ack: 8, length: 12, flags: 13, window: 14, checksum: 16 };
const probeBytesMax = 9216;
const handshakePacketsMax = 1000;

/**
 * Returns where the TCP header starts in a received packet, the size of the IP header, and the default MSS (RFC 9293). Only a raw IPv4
 * socket delivers the IP header.
 */
const familyOf = (address: string) =>
  isIPv6(address) ? { start: 0, ipBytes: 40, mss: 1220 } : { start: 20, ipBytes: 20, mss: 536 };

const portIs = (address: string, end: 'source' | 'destination', value: number): PacketCondition => ({
  at: familyOf(address).start + offset[end],
  size: 2,
  value,
});

/**
 * Checks a received segment's port. The check is needed because a raw socket queues every TCP segment of its namespace until its filter is
 * attached.
 */
const hasPort = (packet: Buffer, { at, value }: PacketCondition): boolean => packet.readUInt16BE(at) === value;

/** Learns a connection's sequence numbers and MSS from the segments that one of its ends receives. Open it before connecting. */
export class HandshakeReader implements Disposable {
  readonly #namespace: string | undefined;
  readonly #socket: Descriptor;
  readonly #filter: PacketCondition;

  /** `address` only selects between IPv4 and IPv6. */
  constructor({ namespace, address }: TcpEnd, role: 'client' | 'server', clientPort: number) {
    this.#namespace = namespace;
    this.#socket = new Descriptor(openRaw(address, protocol, namespace));
    this.#filter = portIs(address, role === 'client' ? 'destination' : 'source', clientPort);
    attachFilter(this.#socket.fd, [[this.#filter]]);
  }

  /**
   * Reads the captured handshake for the local address `address`, and returns undefined if none was completed. A server passes the client's
   * `sendNext` as `clientNext`, so that it never probes the connection of another client that uses the same port.
   */
  read(address: string, clientNext?: number): TcpConnection | undefined {
    const { start, ipBytes, mss: defaultMss } = familyOf(address);
    const [buffer, name] = [Buffer.alloc(256), Buffer.alloc(28)];
    let syn: { peer: string; ports: number; mss: number } | undefined;
    for (let count = 0; count < handshakePacketsMax; count++) {
      const bytes = receiveFrom(this.#socket.fd, buffer, buffer.length, 0, name, [name.length]);
      if (bytes < 0) break;
      if (bytes < start + headerBytes || !hasPort(buffer, this.#filter)) continue;
      const segment = buffer.subarray(start, bytes);
      const peer = readAddress(isIPv6(address) ? name.subarray(8, 24) : name.subarray(4, 8));
      const [flags, ports] = [segment.readUInt8(offset.flags), segment.readUInt32BE(offset.source)];
      const next = (segment.readUInt32BE(offset.sequence) + (flags & flag.syn ? 1 : 0)) >>> 0;
      if (next !== (clientNext ?? next)) continue;
      if (flags & flag.syn) syn = { peer, ports, mss: mssOf(segment) ?? defaultMss };
      if (syn?.peer !== peer || syn.ports !== ports || (flags & (flag.ack | flag.reset)) !== flag.ack) continue;
      return {
        namespace: this.#namespace,
        address,
        port: segment.readUInt16BE(offset.destination),
        peer,
        peerPort: segment.readUInt16BE(offset.source),
        sendNext: segment.readUInt32BE(offset.ack),
        receiveNext: next,
        bytesMax: Math.min(syn.mss + headerBytes + ipBytes, probeBytesMax),
      };
    }
    return undefined;
  }

  [Symbol.dispose](): void {
    this.#socket[Symbol.dispose]();
  }
}

const lengthOf = (segment: Buffer): number => 4 * (segment.readUInt8(offset.length) >> 4);

function mssOf(segment: Buffer): number | undefined {
  const [end, noOperation, mss] = [0, 1, 2];
  const options = segment.subarray(headerBytes, lengthOf(segment));
  for (let at = 0; at + 4 <= options.length && options[at] !== end;) {
    if (options[at] === mss) return options.readUInt16BE(at + 2);
    at += options[at] === noOperation ? 1 : Math.max(2, options.readUInt8(at + 1));
  }
  return undefined;
}

/**
 * Sends keep-alive probes with the DF bit set. `isReset` in the result means that the peer has reset the connection, so missing answers are
 * not packet loss.
 */
export async function sendKeepAlives(
  connection: TcpConnection,
  options: BurstOptions,
): Promise<BurstResult & { isReset: boolean }> {
  const { namespace, address, port, peer, peerPort } = connection;
  const { start } = familyOf(address);
  const socket = openRaw(address, protocol, namespace);
  const burst = new Burst(options);
  const ports = [portIs(address, 'source', peerPort), portIs(address, 'destination', port)];
  let isReset = false;
  using reader = new RawReader(socket, (packet) => {
    const segment = packet.subarray(start);
    if (segment.length < headerBytes || !ports.every((one) => hasPort(packet, one))) return;
    const flags = segment.readUInt8(offset.flags);
    isReset ||= (flags & flag.reset) !== 0;
    const isBare = (flags & (flag.fin | flag.syn | flag.reset)) === 0 && segment.length === lengthOf(segment);
    if (isBare) burst.countReply();
  });
  attachFilter(socket, [ports]);
  setDontFragment(socket, address);
  markAsProbe(socket);
  const [own, name] = [socketAddress(address, 0), socketAddress(peer, 0)];
  // Connect the raw socket, because the kernel learns the path MTU from an ICMPv6 error only for a connected one.
  if (bind(socket, own, own.length) !== 0 || connect(socket, name, name.length) !== 0)
    return { sent: 0, received: 0, isReset };
  const probe = keepAliveOf(connection, options.bytes ?? 0);
  const send = (): void => void sendTo(socket, probe, probe.length, 0, name, name.length);
  return { ...(await burst.run(send, () => reader.drain())), isReset };
}

/**
 * Makes the peers of connections that this host no longer knows send a packet, which the kernel then answers with a reset. Only the peer
 * knows the sequence number that a reset needs, and reveals it in its answer to an ACK that is outside its window (RFC 9293, 3.10.7.4).
 * Each `address` must be one of the host's own. Nothing is repeated, so a peer can miss the ACK.
 */
export function provokeResets(connections: readonly SocketEnds[]): void {
  for (const [address, own] of Map.groupBy(connections, (ends) => ends.address)) {
    using socket = new Descriptor(openRaw(address, protocol, undefined));
    const source = socketAddress(address, 0);
    if (bind(socket.fd, source, source.length) !== 0) continue;
    for (const ends of own) {
      const [segment, name] = [ackOf(ends, { sequence: 0, ack: 0, length: headerBytes }), socketAddress(ends.peer, 0)];
      sendTo(socket.fd, segment, segment.length, 0, name, name.length);
    }
  }
}

function keepAliveOf(connection: TcpConnection, bytes: number): Buffer {
  const { address, sendNext, receiveNext, bytesMax } = connection;
  // Every probe carries at least one byte of data, because Linux rate-limits its answers to old segments without data.
  const length = Math.max(headerBytes + 1, Math.min(bytes, bytesMax) - familyOf(address).ipBytes);
  // Probes of all sizes use the same sequence number, so that a firewall which rejects that number as too old does not look like a size
  // limit.
  return ackOf(connection, { sequence: (sendNext - bytesMax) >>> 0, ack: receiveNext, length });
}

/** Builds a segment with only the flag ACK. Zeroes follow the header up to `length`. */
function ackOf(
  { address, port, peer, peerPort }: SocketEnds,
  { sequence, ack, length }: Readonly<Record<'sequence' | 'ack' | 'length', number>>,
): Buffer {
  const segment = Buffer.alloc(length);
  segment.writeUInt16BE(port, offset.source);
  segment.writeUInt16BE(peerPort, offset.destination);
  segment.writeUInt32BE(sequence, offset.sequence);
  segment.writeUInt32BE(ack, offset.ack);
  segment.writeUInt8((headerBytes / 4) << 4, offset.length);
  segment.writeUInt8(flag.ack, offset.flags);
  segment.writeUInt16BE(512, offset.window);
  // One pseudo-header layout serves IPv4 and IPv6, because both layouts give the same checksum.
  const pseudo = [addressBytes(address), addressBytes(peer), Buffer.from([0, protocol, length >> 8, length & 0xff])];
  segment.writeUInt16BE(checksum(Buffer.concat([...pseudo, segment.subarray(0, headerBytes)])), offset.checksum);
  return segment;
}
