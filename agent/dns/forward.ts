import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import type { Socket as DatagramSocket } from 'node:dgram';
import { Socket, isIPv6 } from 'node:net';
import type { Clock } from '../../proto/base/index.ts';
import { openSocket } from '../host/index.ts';
import type { ForwardServer } from '../network/index.ts';

const port = 53;
const timeoutMs = 2000;
const answerBytesMax = 65535;

export interface ForwardRequest {
  readonly packet: Buffer;
  readonly transport: 'udp' | 'tcp';
  readonly server: ForwardServer;
  /** Path of the asking container's network namespace. */
  readonly namespace: string;
  readonly clock: Clock;
}

/**
 * Passes a query on and gives the answer back under the query's own id; undefined when there is none in time. Each query has a socket
 * and an id of its own, so that an answer cannot be guessed by others.
 */
export async function forwardQuery(request: ForwardRequest): Promise<Buffer | undefined> {
  const id = randomInt(65536);
  const query = Buffer.from(request.packet);
  query.writeUInt16BE(id, 0);
  const answer = await (request.transport === 'udp' ? queryUdp(request, query) : queryTcp(request, query)).catch(
    () => undefined,
  );
  if (answer === undefined) return undefined;
  const own = Buffer.from(answer);
  own.writeUInt16BE(request.packet.readUInt16BE(0), 0);
  return own;
}

const isAnswerTo = (query: Buffer, answer: Buffer): boolean =>
  answer.length >= 12 && answer.readUInt16BE(0) === query.readUInt16BE(0) && (answer.readUInt8(2) & 0x80) !== 0;

function socketOptions({ server, namespace }: ForwardRequest) {
  return { address: isIPv6(server.address) ? '::' : '0.0.0.0', port: 0, ...(server.inside ? { namespace } : {}) };
}

/** Rejects also where no socket can be had: the container may have stopped since it asked. */
async function queryUdp(request: ForwardRequest, query: Buffer): Promise<Buffer | undefined> {
  const { descriptor } = openSocket({ ...socketOptions(request), protocol: 'udp' });
  const socket: DatagramSocket = createSocket(isIPv6(request.server.address) ? 'udp6' : 'udp4');
  return new Promise((resolve) => {
    const finish = (answer?: Buffer): void => {
      cancelTimeout();
      socket.removeAllListeners();
      socket.on('error', () => undefined);
      socket.close();
      resolve(answer);
    };
    const cancelTimeout = request.clock.after(timeoutMs, finish);
    socket.on('error', () => finish());
    socket.on('message', (message) => {
      if (isAnswerTo(query, message)) finish(message);
    });
    // Connected, it hears only this server, and at once when nobody listens there.
    socket.bind({ fd: descriptor }, () => socket.connect(port, request.server.address, () => socket.send(query)));
  });
}

async function queryTcp(request: ForwardRequest, query: Buffer): Promise<Buffer | undefined> {
  const { descriptor } = openSocket({ ...socketOptions(request), protocol: 'tcp' });
  const socket = new Socket({ fd: descriptor, readable: true, writable: true });
  return new Promise((resolve) => {
    let received = Buffer.alloc(0);
    const finish = (answer?: Buffer): void => {
      cancelTimeout();
      socket.destroy();
      resolve(answer);
    };
    const cancelTimeout = request.clock.after(timeoutMs, finish);
    socket.on('error', () => finish());
    socket.on('close', () => finish());
    socket.on('data', (chunk) => {
      received = Buffer.concat([received, chunk]);
      const length = received.length < 2 ? answerBytesMax : received.readUInt16BE(0);
      if (received.length < length + 2) return;
      const answer = received.subarray(2, length + 2);
      finish(isAnswerTo(query, answer) ? answer : undefined);
    });
    socket.connect({ host: request.server.address, port }, () => socket.write(framed(query)));
  });
}

/** Over TCP each message is led by its length (RFC 1035 4.2.2). */
export function framed(packet: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(packet.length);
  return Buffer.concat([length, packet]);
}
