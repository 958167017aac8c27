import assert from 'node:assert/strict';
import { closeSync } from 'node:fs';
import { constants } from 'node:os';
import { KernelError, inNamespace } from '../../agent/host/index.ts';
import { checked, lastErrno, libc } from '../../agent/host/libc.ts';
import { quantile } from './samples.ts';

/**
 * Times TCP exchanges between two network namespaces. One thread plays both ends with blocking system calls, so the result is the cost
 * of the kernel's path, without an event loop or wake-ups to hide a difference.
 */

type Call = (...args: readonly (number | Buffer | null)[]) => number;

/** The kernel does not restart a call on a socket with a timeout after a signal, such as SIGCHLD. */
function systemCall(signature: string): Call {
  const call: Call = libc.func(signature);
  return (...args) => {
    let result = call(...args);
    while (result === -1 && lastErrno() === constants.errno.EINTR) result = call(...args);
    return checked(result, signature);
  };
}

const socket = systemCall('int socket(int, int, int)');
const setOption = systemCall('int setsockopt(int, int, int, void *, int)');
const bind = systemCall('int bind(int, void *, int)');
const listen = systemCall('int listen(int, int)');
const connect = systemCall('int connect(int, void *, int)');
const accept = systemCall('int accept(int, void *, void *)');
const read = systemCall('long read(int, void *, size_t)');
const write = systemCall('long write(int, void *, size_t)');
const send = systemCall('long send(int, void *, size_t, int)');

const [ipv4, stream, socketLevel] = [2, 1, 1];
const option = { reuseAddress: 2, receiveTimeout: 20, sendTimeout: 21 };
const enabled = Buffer.from(Int32Array.of(1).buffer);
const tenSeconds = Buffer.from(BigInt64Array.of(10n, 0n).buffer);
const byte = Buffer.alloc(1);
/** The size of iperf3's writes. */
const block = Buffer.alloc(128 << 10);
const [tcpLevel, noDelay, doNotWait] = [6, 1, 0x40];

function socketAddress(address: string, port: number): Buffer {
  return Buffer.concat([Buffer.of(ipv4, 0, port >> 8, port & 0xff, ...address.split('.').map(Number))], 16);
}

function openSocket(): number {
  const descriptor = socket(ipv4, stream, 0);
  for (const name of [option.receiveTimeout, option.sendTimeout])
    setOption(descriptor, socketLevel, name, tenSeconds, tenSeconds.length);
  return descriptor;
}

function exchange(client: number, server: number): void {
  assert.equal(write(client, byte, 1) + read(server, byte, 1) + write(server, byte, 1) + read(client, byte, 1), 4);
}

/** Sends what fits. Behind a tunnel, late acknowledgements can leave no room at all, so it then waits until one byte fits. */
function sendSome(client: number, bytes: number): number {
  try {
    return send(client, block, bytes, doNotWait);
  } catch (error) {
    if (error instanceof KernelError && error.errno === 'EAGAIN') return write(client, block, 1);
    throw error;
  }
}

/** A new connection's buffers may take only a part of the block. */
function transferBlock(client: number, server: number): void {
  for (let unsent = block.length; unsent > 0;) {
    let unread = sendSome(client, unsent);
    unsent -= unread;
    while (unread > 0) unread -= read(server, block, block.length) || assert.fail('the stream has ended');
  }
}

function streamGbits(client: number, server: number): number {
  setOption(client, tcpLevel, noDelay, enabled, enabled.length);
  return (block.length * 8) / medianUs(100, () => transferBlock(client, server)) / 1000;
}

function medianUs(count: number, work: () => void): number {
  const times = Array.from({ length: count }, () => {
    const start = performance.now();
    work();
    return performance.now() - start;
  });
  return quantile(times, 0.5) * 1000;
}

interface Route {
  readonly clientNamespace: string;
  readonly serverNamespace: string;
  readonly listenPort: number;
  /** What the client connects to. */
  readonly address: string;
  readonly port: number;
}

/** Medians of a one-byte request on an open connection, of connecting, one request and closing, and of a stream's rate. */
export function measureLatency(route: Route): { requestUs: number; connectionUs: number; gbits: number } {
  const listener = inNamespace(route.serverNamespace, openSocket);
  const [local, target] = [socketAddress('0.0.0.0', route.listenPort), socketAddress(route.address, route.port)];
  const withConnection = <T>(work: (client: number, server: number) => T): T => {
    const client = openSocket();
    connect(client, target, target.length);
    const server = accept(listener, null, null);
    const result = work(client, server);
    closeSync(client);
    closeSync(server);
    return result;
  };
  try {
    setOption(listener, socketLevel, option.reuseAddress, enabled, enabled.length);
    bind(listener, local, local.length);
    listen(listener, 16);
    return inNamespace(route.clientNamespace, () => ({
      requestUs: withConnection((client, server) => medianUs(500, () => exchange(client, server))),
      connectionUs: medianUs(100, () => withConnection(exchange)),
      gbits: withConnection(streamGbits),
    }));
  } finally {
    closeSync(listener);
  }
}
