import { existsSync, readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../proto/base/index.ts';
import type { Listener, PathQuality, ProbeResult, ProbeTarget } from '../../../proto/model/index.ts';
import {
  deferHandshakeAck,
  EchoProbe,
  inNamespace,
  KernelError,
  listeningSockets,
  markAsProbe,
  openSocket,
  ownListeners,
  pathMtu,
  readAddress,
  sendEchoes,
  type ListeningSocket,
} from '../../host/index.ts';
import { familyOf } from '../ip.ts';
import { mapPaced } from './map-paced.ts';
import { findMtu, type SendBurst } from '../paths/mtu-search.ts';

/** A request to probe an address from a container or from the host. */

export interface ProbeRequest extends ProbeTarget {
  /** Path of the container's network namespace; the host's when absent. */
  readonly namespace?: string | undefined;
  /** Whether to leave the TCP handshake unfinished. The caller must reset the connection at once. */
  readonly isHalfOpen?: boolean;
}

const waitLimitMs = 2000;
/** The pause between test connections. It lets the application accept each one, so that a small listen queue does not overflow. */
const connectionPauseMs = 20;
const sampleWaitMs = 1000;
const echoBytesMax = 9216;
const pace = { limit: 16, holdMs: 300 };

const outcomes: Readonly<Record<string, ProbeResult['outcome']>> = {
  ECONNREFUSED: 'refused',
  ECONNRESET: 'refused',
  EHOSTUNREACH: 'unreachable',
  ENETUNREACH: 'unreachable',
};

/** Probes all targets from the network namespace at the path `namespace`, or from the host if it is undefined. */
export async function probeAll(
  clock: Clock,
  namespace: string | undefined,
  targets: readonly ProbeTarget[],
): Promise<ProbeResult[]> {
  // Whether a target can use the shared ICMP socket: it must be an IPv4 echo target that asks only for loss samples. A target with a
  // `token`, which marks a probe for a packet capture, needs a separate first probe that differs from the samples.
  const isOnlySampled = ({ address, port, token, count, samples }: ProbeTarget): boolean =>
    port === 0 && samples !== undefined && (token ?? count) === undefined && familyOf(address) === 'ipv4';
  using echoes = targets.some(isOnlySampled) ? new EchoProbe(namespace) : undefined;
  return await mapPaced(clock, targets, pace, (target) =>
    echoes && isOnlySampled(target) ? sample(echoes, { namespace, ...target }) : probe({ namespace, ...target }),
  );
}

/** Like `probe`, but without a separate first echo request: the target has answered if any sample was answered. */
async function sample(echoes: EchoProbe, request: ProbeRequest): Promise<ProbeResult> {
  const { address, samples = 1 } = request;
  const quality = await measurePath(
    (burst) => echoes.send(address, burst),
    () => echoBytesOf(request),
    samples,
  );
  if (quality?.rttMs !== undefined) return { outcome: 'answered', tookMs: quality.rttMs, localPort: 0, quality };
  const hasRoute = await Promise.try(echoBytesOf, request).then(
    () => true,
    () => false,
  );
  return { outcome: hasRoute ? 'silent' : 'unreachable', tookMs: hasRoute ? sampleWaitMs : 0, localPort: 0 };
}

export async function probe(request: ProbeRequest): Promise<ProbeResult> {
  const attempt = request.port === 0 ? echo(request) : connect(request);
  if (request.samples === undefined) return attempt;
  // Start measuring when the first probe ends or after 100 ms, so that the measurement neither delays a prompt reply nor waits for a
  // timeout.
  await Promise.race([attempt, sleep(100)]);
  const [result, quality] = await Promise.all([attempt, measure(request, request.samples)]);
  return quality === undefined ? result : { ...result, quality };
}

async function echo({ namespace, address, token, count = 1 }: ProbeRequest): Promise<ProbeResult> {
  const { sent, rttMs } = await sendEchoes(address, { namespace, id: token, count, waitMs: waitLimitMs });
  if (rttMs !== undefined) return { outcome: 'answered', tookMs: rttMs, localPort: 0 };
  return { outcome: sent === 0 ? 'unreachable' : 'silent', tookMs: sent === 0 ? 0 : waitLimitMs, localPort: 0 };
}

function measure(request: ProbeRequest, count: number): Promise<PathQuality | undefined> {
  const { namespace, address } = request;
  return measurePath(
    (burst) => sendEchoes(address, { ...burst, namespace }),
    () => echoBytesOf(request),
    count,
  );
}

/** The size of the largest echo request to send: the path MTU, up to `echoBytesMax`. Throws if there is no route. */
function echoBytesOf({ namespace, address }: ProbeRequest): number {
  return Math.min(pathMtu(address, namespace), echoBytesMax);
}

/**
 * Measures a path's loss, round-trip time and MTU, or returns undefined if no probe is answered. `assumed` returns the packet size that the
 * sender currently believes it can use.
 */
export async function measurePath(
  send: SendBurst,
  assumed: () => number,
  count: number,
): Promise<PathQuality | undefined> {
  const { sent, received, rttMs } = await send({ count, waitMs: sampleWaitMs });
  if (rttMs === undefined) return undefined;
  const quality = { sent, loss: (sent - received) / sent, rttMs };
  // Try a full-size packet a few times, because the first large packets make both ends learn a reduced path MTU, as an application's
  // packets would.
  for (let attempt = 0; attempt < 3; attempt++) {
    const bytes = assumed();
    const large = await send({ bytes, count: 1, waitMs: 100 + 2 * rttMs });
    if (large.received > 0) return { ...quality, mtu: bytes };
  }
  const mtu = await findMtu(send, { ...quality, upper: assumed() });
  if (mtu === undefined) return quality;
  return { ...quality, mtu, ...(mtu < assumed() ? { droppedBytes: assumed() } : {}) };
}

async function connect(request: ProbeRequest): Promise<ProbeResult> {
  for (let connections = 1; ; connections++) {
    const { socket, ...result } = await openConnection(request);
    socket.destroy();
    if (request.connections === undefined) return result;
    if (result.outcome !== 'answered' || connections >= request.connections) return { ...result, connections };
    await sleep(connectionPauseMs);
  }
}

/**
 * Tests from the host whether TCP ports answer, without finishing the handshake. The servers therefore log nothing, and MySQL, which blocks
 * a client after many aborted connections, counts none.
 */
export function probeHalfOpen(clock: Clock, targets: readonly ProbeTarget[]): Promise<ProbeResult['outcome'][]> {
  return mapPaced(clock, targets, pace, async (target) => {
    const { socket, outcome } = await openConnection({ ...target, isHalfOpen: true });
    if (outcome === 'answered') socket.resetAndDestroy();
    else socket.destroy();
    return outcome;
  });
}

/** Opens a TCP connection and reports the outcome. The caller must destroy the returned socket, even if the connection failed. */
export async function openConnection({
  namespace,
  address,
  port,
  token = 0,
  isHalfOpen = false,
}: ProbeRequest): Promise<ProbeResult & { socket: Socket }> {
  const any = familyOf(address) === 'ipv6' ? '::' : '0.0.0.0';
  const own = openSocket({
    ...(namespace === undefined ? {} : { namespace }),
    protocol: 'tcp',
    address: any,
    port: token,
  });
  markAsProbe(own.descriptor);
  if (isHalfOpen) deferHandshakeAck(own.descriptor);
  const start = performance.now();
  const socket = new Socket({ fd: own.descriptor, readable: true, writable: true, allowHalfOpen: true });
  const ended = Promise.withResolvers<ProbeResult['outcome']>();
  socket.once('connect', () => ended.resolve('answered'));
  socket.on('error', (error) => ended.resolve(('code' in error && outcomes[String(error.code)]) || 'silent'));
  // Report the timeout in `setImmediate`. Timers run before I/O, so this gives a stalled event loop one more turn to see the connection's
  // result.
  const timer = setTimeout(() => setImmediate(() => ended.resolve('silent')), waitLimitMs);
  socket.connect({ host: address, port });
  const outcome = await ended.promise;
  clearTimeout(timer);
  return { socket, outcome, tookMs: performance.now() - start, localPort: own.port };
}

const nameServerAddress = '127.0.0.11';

/**
 * The TCP ports that programs in a namespace listen on. The agent's own sockets, such as the IPv6 relays, are left out. Its DNS server is
 * recognized by its address, because a restarted agent inherits that socket.
 */
export function listenersIn(namespace: string): Listener[] {
  const own = ownListeners();
  const found = listeningEnds(namespace)
    .filter(({ address, inode }) => address !== nameServerAddress && !own.has(inode))
    .map(({ address, port }) => ({ port, loopback: address === '::1' || address.startsWith('127.') }));
  return [...new Map(found.map((each) => [JSON.stringify(each), each])).values()];
}

function listeningEnds(namespace: string): ListeningSocket[] {
  try {
    return listeningSockets(namespace);
  } catch (error) {
    if (!(error instanceof KernelError)) throw error;
    return readSocketTables(namespace);
  }
}

/** Reads the listeners from /proc, for a kernel without tcp_diag. Each read walks the connection table of the whole host. */
export function readSocketTables(namespace: string): ListeningSocket[] {
  const tables = inNamespace(namespace, () =>
    ['tcp', 'tcp6']
      .map((name) => `/proc/thread-self/net/${name}`)
      // Skip a missing file, because `tcp6` does not exist if the kernel has no IPv6.
      .filter((path) => existsSync(path))
      .map((path) => readFileSync(path, 'latin1')),
  );
  // The state 0A is LISTEN. Addresses are printed as 32-bit words in host byte order (proc_net_tcp in the kernel's documentation).
  const rows = tables
    .join('')
    .matchAll(/^\s*\d+: (?:0{16}FFFF0000)?([0-9A-F]+):([0-9A-F]{4}) \S+ 0A(?: +\S+){5} +(\d+)/gm);
  return Array.from(rows, ([, address = '', port = '', inode]) => ({
    address: readAddress(Buffer.from(address, 'hex').swap32()),
    port: Number.parseInt(port, 16),
    inode: Number(inode),
  }));
}
