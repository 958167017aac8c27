import { closeSync, fstatSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { checked, closeOnExec, libc } from '../libc.ts';
import { inNamespace } from '../namespace.ts';
import { addressBytes } from '../netlink/index.ts';
import { bind, setOption, socketCall } from './socket-calls.ts';

const listen: (socket: number, backlog: number) => number = libc.func('int listen(int fd, int backlog)');
const getsockname: (socket: number, address: Buffer, size: number[]) => number = libc.func(
  'int getsockname(int fd, void *address, _Inout_ uint *size)',
);

const socketTypes = { tcp: 1, udp: 2 } as const;
const reuseAddress = [1, 2] as const;
const ipv6Only = [41, 26] as const;
const backlog = 511;
/** The inode of the last listening socket that `openSocket` opened with each descriptor. An inode is not reused when its socket closes. */
const listenerInodes = new Map<number, number>();

export interface SocketOptions {
  /** Path of the network namespace; the agent's own when absent. */
  readonly namespace?: string | undefined;
  readonly protocol: 'tcp' | 'udp';
  readonly address: string;
  /** The port to bind, or 0 to let the kernel choose a free port. */
  readonly port: number;
  /** Call listen(2) right after binding, so that `openSocket` itself detects a port conflict. */
  readonly listens?: boolean;
  /** Keep other programs from listening on the TCP port, although this socket does not listen. */
  readonly isExclusive?: boolean;
}

export interface BoundSocket {
  /** The socket's descriptor. Pass it to `dgram.Socket.bind({fd})` or `net.Server.listen({fd})`, which take ownership of it. */
  readonly descriptor: number;
  readonly port: number;
}

/**
 * Binds a socket in a network namespace; a TCP one listens only if asked to. Throws `alreadyExists` (`EADDRINUSE`) when the port is
 * taken there.
 */
export function openSocket({ namespace, protocol, address, port, listens, isExclusive }: SocketOptions): BoundSocket {
  const action = `listen on ${protocol} ${isIPv6(address) ? `[${address}]` : address}:${port}`;
  const [domain, type] = [isIPv6(address) ? 10 : 2, socketTypes[protocol] | closeOnExec];
  const descriptor = inNamespace(namespace, () => checked(socketCall(domain, type, 0), action));
  try {
    // Set SO_REUSEADDR, because a connection in TIME_WAIT would otherwise block the port for a minute.
    if (protocol === 'tcp') setOption(descriptor, ...reuseAddress);
    if (isIPv6(address)) setOption(descriptor, ...ipv6Only);
    const name = socketAddress(address, port);
    checked(bind(descriptor, name, name.length), action);
    if (isExclusive === true) setOption(descriptor, ...reuseAddress, 0);
    if (listens === true) {
      checked(listen(descriptor, backlog), action);
      listenerInodes.set(descriptor, fstatSync(descriptor).ino);
    }
    checked(getsockname(descriptor, name, [name.length]), action);
    return { descriptor, port: name.readUInt16BE(2) };
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

/** The inodes of this process's listening sockets, which tell them from a program's in the same network namespace. */
export function ownListeners(): Set<number> {
  return new Set(listenerInodes.values());
}

/** struct sockaddr_in or sockaddr_in6. */
export function socketAddress(address: string, port: number): Buffer {
  const ipv6 = isIPv6(address);
  const name = Buffer.alloc(ipv6 ? 28 : 16);
  name.writeUInt16LE(ipv6 ? 10 : 2, 0);
  name.writeUInt16BE(port, 2);
  name.set(addressBytes(address), ipv6 ? 8 : 4);
  return name;
}

/** Returns the port that a socket is bound to, or undefined unless it is an IPv4 socket bound to `address`. */
export function boundPort(descriptor: number, address: string): number | undefined {
  const name = Buffer.alloc(28);
  if (getsockname(descriptor, name, [name.length]) !== 0 || name.readUInt16LE(0) !== 2) return undefined;
  return name.subarray(4, 8).equals(addressBytes(address)) ? name.readUInt16BE(2) : undefined;
}
