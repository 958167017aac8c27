import { existsSync, readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Listener, ProbeResult } from '../../proto/model/index.ts';
import { answersEcho, inNamespace, openSocket } from '../host/index.ts';
import { familyOf } from './ip.ts';
import { isRelayPort } from './ipv6-fallback.ts';

/** Attempts to reach an address from inside a container. */

export interface ProbeRequest {
  /** Path of the container's network namespace. */
  readonly namespace: string;
  readonly address: string;
  /** TCP; 0 asks for an echo only, which the other end's kernel answers whatever runs there. */
  readonly port: number;
}

const waitLimitMs = 2000;

const outcomes: Readonly<Record<string, ProbeResult['outcome']>> = {
  ECONNREFUSED: 'refused',
  ECONNRESET: 'refused',
  EHOSTUNREACH: 'unreachable',
  ENETUNREACH: 'unreachable',
};

export async function probe({ namespace, address, port }: ProbeRequest): Promise<ProbeResult> {
  const start = performance.now();
  const result = (outcome: ProbeResult['outcome'], localPort: number): ProbeResult => ({
    outcome,
    tookMs: performance.now() - start,
    localPort,
  });
  if (port === 0) return result((await answersEcho(address, waitLimitMs, { namespace })) ? 'answered' : 'silent', 0);
  const any = familyOf(address) === 'ipv6' ? '::' : '0.0.0.0';
  const own = openSocket({ namespace, protocol: 'tcp', address: any, port: 0 });
  const socket = new Socket({ fd: own.descriptor, readable: true, writable: true });
  const ended = Promise.withResolvers<ProbeResult['outcome']>();
  socket.once('connect', () => ended.resolve('answered'));
  socket.once('error', (error) => ended.resolve(('code' in error && outcomes[String(error.code)]) || 'silent'));
  const timeouts = setTimeout(() => ended.resolve('silent'), waitLimitMs);
  socket.connect({ host: address, port });
  const outcome = await ended.promise;
  clearTimeout(timeouts);
  socket.destroy();
  return result(outcome, own.port);
}

const listening = '0A';
/** As the kernel prints them: in the machine's byte order, word by word. */
const loopbackAddress = /^(?:[0-9A-F]{6}7F|0{24}01000000)$/;
const specificIpv6 = /^(?!0{8})[0-9A-F]{32}$/;
const nameServerAddress = '0B00007F';

/**
 * The TCP ports that programs in a namespace listen on, except the agent's DNS server and IPv6 relays (proc_net_tcp in the
 * kernel's documentation).
 */
export function listenersIn(namespace: string): Listener[] {
  const tables = inNamespace(namespace, () =>
    ['tcp', 'tcp6']
      .map((name) => `/proc/thread-self/net/${name}`)
      // A kernel may have no IPv6.
      .filter((path) => existsSync(path))
      .map((path) => readFileSync(path, 'latin1')),
  );
  const found = tables.flatMap((table) =>
    Array.from(table.matchAll(/^\s*\d+: ([0-9A-F]+):([0-9A-F]{4}) \S+ ([0-9A-F]{2})/gm))
      .filter(([, address, , state]) => state === listening && address !== nameServerAddress)
      .filter(([, address = '', port = '']) => !(specificIpv6.test(address) && isRelayPort(Number.parseInt(port, 16))))
      .map(([, address = '', port = '']) => ({
        port: Number.parseInt(port, 16),
        loopback: loopbackAddress.test(address),
      })),
  );
  return [...new Map(found.map((each) => [JSON.stringify(each), each])).values()];
}
