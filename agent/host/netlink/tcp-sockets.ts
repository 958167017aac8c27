import { dumpSockets, Netlink } from './socket.ts';
import { decodeAttributes, familyNumber, readAddress } from './wire.ts';

/** sock_diag(7). A request and a listed socket both contain a `struct inet_diag_sockid`. */
const messageType = { list: 20, destroy: 21 };
const idBytes = 48;
const tcp = 6;
const listenState = 1 << 10;
/** A bit mask of all TCP states except TIME_WAIT, CLOSE and LISTEN. */
const connectedStates = 0xfff & ~((1 << 6) | (1 << 7) | listenState);
const establishedState = 1;
const connectingState = 2;
const statesAfterFin: readonly number[] = [8, 9, 11];
/** Offsets in a listed socket, and in its attribute with a `struct tcp_info`. */
const field = { state: 1, retransmissions: 3, unread: 56, unsent: 60, inode: 68, attributes: 72 };
const infoAttribute = 2;
const infoField = { sinceSent: 44, sinceData: 52, sinceAck: 56, receivedBytes: 128 };
/** The kernel waits at least this long before each retransmission of a SYN (RFC 6298). */
const synTimeoutMsMin = 1000;

export interface SocketEnds {
  readonly address: string;
  readonly port: number;
  readonly peer: string;
  readonly peerPort: number;
}

export interface ListeningSocket extends Pick<SocketEnds, 'address' | 'port'> {
  readonly inode: number;
}

/** A TCP connection as the kernel listed it. */
export interface TcpSocket extends SocketEnds {
  readonly family: number;
  /** The socket's ID, which includes its cookie. Without the cookie, a request to abort a closed connection would hit its listener. */
  readonly id: Buffer;
  /** For how long the peer has sent nothing, at least. Undefined for the remains of a closed connection, and before a server accepts. */
  readonly silentMs: number | undefined;
  /** Set for an established connection. The times count from its start until it has carried data in that direction. */
  readonly data?: { readonly sinceSentMs: number; readonly sinceReceivedMs: number; readonly hasReceived: boolean };
  /** The data that has arrived, and that the program has not read yet. */
  readonly unreadBytes: number;
  /** The data that the peer has not acknowledged yet. */
  readonly unsentBytes: number;
}

/** The TCP connections of a namespace. The list is empty without CONFIG_INET_TCP_DIAG. */
export async function listConnections(namespace: string): Promise<TcpSocket[]> {
  using netlink = Netlink.open(namespace, 'sockets');
  const lists = [familyNumber.ipv4, familyNumber.ipv6].map(async (family) => {
    const sockets = await netlink.dump(messageType.list, requestFor(family, Buffer.alloc(idBytes)));
    return sockets.map(({ body }) => parseSocket(family, body));
  });
  return (await Promise.all(lists)).flat();
}

/**
 * Aborts listed sockets: the local process gets ECONNABORTED after the data that has already arrived, and the peer gets a reset. Those that
 * have closed since are ignored. Throws ENOTSUP without CONFIG_INET_DIAG_DESTROY.
 */
export async function abortSockets(namespace: string, sockets: readonly TcpSocket[]): Promise<void> {
  if (sockets.length === 0) return;
  using netlink = Netlink.open(namespace, 'sockets');
  const requests = sockets.map(({ family, id }) => ({
    action: 'abort a connection',
    type: messageType.destroy,
    flags: 0,
    body: requestFor(family, id),
  }));
  await netlink.applyAll(requests, ['ENOENT', 'ESTALE']);
}

/** Like `abortSockets`, for the connections that have these ends. */
export async function abortConnections(namespace: string, connections: readonly SocketEnds[]): Promise<void> {
  if (connections.length === 0) return;
  const wanted = new Set(connections.map(keyOfEnds));
  const sockets = await listConnections(namespace);
  await abortSockets(
    namespace,
    sockets.filter((socket) => wanted.has(keyOfEnds(socket))),
  );
}

function parseSocket(family: number, body: Buffer): TcpSocket {
  const id = body.subarray(4, 4 + idBytes);
  const state = body.readUInt8(field.state);
  // The kernel counts an unread FIN as one byte.
  const finBytes = statesAfterFin.includes(state) ? 1 : 0;
  const info = decodeAttributes(body.subarray(field.attributes)).get(infoAttribute);
  return {
    ...endsOf(family, id),
    family,
    id,
    silentMs: silenceOf(state, body, info),
    ...(state === establishedState && info !== undefined && { data: dataOf(info) }),
    unreadBytes: Math.max(0, body.readUInt32LE(field.unread) - finBytes),
    unsentBytes: body.readUInt32LE(field.unsent),
  };
}

function dataOf(info: Buffer): NonNullable<TcpSocket['data']> {
  return {
    sinceSentMs: info.readUInt32LE(infoField.sinceSent),
    sinceReceivedMs: info.readUInt32LE(infoField.sinceData),
    hasReceived: info.readBigUInt64LE(infoField.receivedBytes) > 0n,
  };
}

function silenceOf(state: number, body: Buffer, info: Buffer | undefined): number | undefined {
  if (state === connectingState) return body.readUInt8(field.retransmissions) * synTimeoutMsMin;
  return info && Math.min(info.readUInt32LE(infoField.sinceData), info.readUInt32LE(infoField.sinceAck));
}

/** The listening TCP sockets of a namespace. Throws a `KernelError` without CONFIG_INET_TCP_DIAG. */
export function listeningSockets(namespace: string): ListeningSocket[] {
  return [familyNumber.ipv4, familyNumber.ipv6].flatMap((family) => {
    const sockets = dumpSockets(namespace, messageType.list, requestFor(family, Buffer.alloc(idBytes), listenState));
    return sockets.map(({ body }) => ({ ...endsOf(family, body.subarray(4)), inode: body.readUInt32LE(field.inode) }));
  });
}

export const keyOfEnds = ({ address, port, peer, peerPort }: SocketEnds): string =>
  [address, port, peer, peerPort].join();

function requestFor(family: number, id: Buffer, states = connectedStates): Buffer {
  const extensions = 1 << (infoAttribute - 1);
  return Buffer.concat([Buffer.from([family, tcp, extensions, 0]), Buffer.from(Uint32Array.of(states).buffer), id]);
}

const mappedPrefix = Buffer.from('00000000000000000000ffff', 'hex');

function endsOf(family: number, id: Buffer): SocketEnds {
  const addressAt = (at: number): string => {
    if (family === familyNumber.ipv4) return readAddress(id.subarray(at, at + 4));
    // A dual-stack socket lists its IPv4 connections in mapped form.
    return readAddress(id.subarray(id.subarray(at, at + 12).equals(mappedPrefix) ? at + 12 : at, at + 16));
  };
  return { port: id.readUInt16BE(0), peerPort: id.readUInt16BE(2), address: addressAt(4), peer: addressAt(20) };
}
