import { closeSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { checked, libc } from './libc.ts';
import { openSocket, setFlag, socketAddress } from './sockets.ts';
import { connect } from './socket-calls.ts';

const getsockopt: (descriptor: number, level: number, option: number, value: number[], size: number[]) => number =
  libc.func('int getsockopt(int fd, int level, int option, _Out_ int *value, _Inout_ uint *size)');

export const optionsOf = (address: string) =>
  isIPv6(address)
    ? { level: 41, discover: 23, mtu: 24, headers: 48 }
    : { level: 0, discover: 10, mtu: 14, headers: 28 };

/** Sets the DF bit and ignores the cached path MTU (IP_PMTUDISC_PROBE). */
export function setDontFragment(socket: number, address: string): void {
  const { level, discover } = optionsOf(address);
  const probing = 3;
  setFlag(socket, { level, option: discover }, probing);
}

/** The path MTU that the kernel currently assumes. Throws if there is no route. */
export function pathMtu(address: string, namespace?: string): number {
  const { level, mtu } = optionsOf(address);
  const local = {
    address: isIPv6(address) ? '::' : '0.0.0.0',
    port: 0,
    ...(namespace === undefined ? {} : { namespace }),
  };
  const { descriptor } = openSocket({ protocol: 'udp', ...local });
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
