import { closeSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { checked, libc } from './libc.ts';
import { openSocket, setFlag, socketAddress } from './sockets.ts';
import { connect, sendTo } from './socket-calls.ts';

const getsockopt: (descriptor: number, level: number, option: number, value: number[], size: number[]) => number =
  libc.func('int getsockopt(int fd, int level, int option, _Out_ int *value, _Inout_ uint *size)');

const doNotWait = 0x40;
export const optionsOf = (address: string) =>
  isIPv6(address)
    ? { level: 41, discover: 23, mtu: 24, headers: 48 }
    : { level: 0, discover: 10, mtu: 14, headers: 28 };

/** What the socket sends is never cut, and as large as the device takes, whatever the kernel has learned of the path (IP_PMTUDISC_PROBE). */
export function setDontFragment(socket: number, address: string): void {
  const { level, discover } = optionsOf(address);
  const probing = 3;
  setFlag(socket, { level, option: discover }, probing);
}

/**
 * Asks the paths to other hosts how much they carry at once (RFC 1191, RFC 8201): a router that cannot pass on a large datagram whole answers
 * with what it can, and the kernel keeps that for ten minutes, for tunnels too. The answer finds the kernel only while the socket is open.
 */
export class PathProbe implements Disposable {
  readonly #sockets = new Map<number, number>();

  /** Sends one datagram of `mtu` bytes with its headers. A path that is down is none of its business. */
  send(address: string, port: number, mtu: number): void {
    const { level, headers } = optionsOf(address);
    const socket = this.#sockets.get(level) ?? this.#open(address, level);
    const name = socketAddress(address, port);
    const data = Buffer.alloc(mtu - headers);
    sendTo(socket, data, data.length, doNotWait, name, name.length);
  }

  #open(address: string, level: number): number {
    const any = isIPv6(address) ? '::' : '0.0.0.0';
    const { descriptor } = openSocket({ protocol: 'udp', address: any, port: 0 });
    this.#sockets.set(level, descriptor);
    setDontFragment(descriptor, address);
    return descriptor;
  }

  [Symbol.dispose](): void {
    for (const descriptor of this.#sockets.values()) closeSync(descriptor);
    this.#sockets.clear();
  }
}

/** Bytes with all headers of IP that the kernel takes the path to carry at once. Throws when there is no route. */
export function pathMtu(address: string): number {
  const { level, mtu } = optionsOf(address);
  const { descriptor } = openSocket({ protocol: 'udp', address: isIPv6(address) ? '::' : '0.0.0.0', port: 0 });
  try {
    const name = socketAddress(address, 9);
    checked(connect(descriptor, name, name.length), `find a route to ${address}`);
    const value = [0];
    checked(getsockopt(descriptor, level, mtu, value, [4]), `read the path MTU to ${address}`);
    return value[0] ?? 0;
  } finally {
    closeSync(descriptor);
  }
}
