import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { Socket, isIPv6 } from 'node:net';
import type { Clock } from '../../proto/base/index.ts';
import { openSocket } from '../host/index.ts';
import type { ForwardServer } from '../network/index.ts';

const port = 53;
const timeoutMs = 2000;

export interface ForwardRequest {
  readonly packet: Buffer;
  readonly transport: 'udp' | 'tcp';
  readonly server: ForwardServer;
  /** Path of the asking container's network namespace. */
  readonly namespace: string;
  readonly clock: Clock;
}

/**
 * Returns the server's answer under the query's ID; undefined after a timeout. Each query gets a new socket and a random ID, so that
 * answers are hard to forge.
 */
export async function forwardQuery(request: ForwardRequest): Promise<Buffer | undefined> {
  const id = randomInt(65536);
  const query = Buffer.from(request.packet);
  query.writeUInt16BE(id, 0);
  const { server, namespace, transport, clock } = request;
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>();
  let close: () => void;
  try {
    const local = { address: isIPv6(server.address) ? '::' : '0.0.0.0', port: 0, ...(server.inside && { namespace }) };
    const { descriptor } = openSocket({ ...local, protocol: transport });
    close = (transport === 'udp' ? queryUdp : queryTcp)({ descriptor, address: server.address, query, resolve });
  } catch {
    // Return no answer if the socket cannot be opened, for example because the container has stopped since it sent the query.
    return undefined;
  }
  const cancelTimeout = clock.after(timeoutMs, () => resolve(undefined));
  const answer = await promise;
  cancelTimeout();
  close();
  return answer && Buffer.concat([request.packet.subarray(0, 2), answer.subarray(2)]);
}

const isAnswerTo = (query: Buffer, answer: Buffer): boolean =>
  answer.length >= 12 && answer.readUInt16BE(0) === query.readUInt16BE(0) && (answer.readUInt8(2) & 0x80) !== 0;

interface Exchange {
  readonly descriptor: number;
  readonly address: string;
  readonly query: Buffer;
  readonly resolve: (answer: Buffer | undefined) => void;
}

/** Sends a query over UDP. Like `queryTcp`, it returns a function that closes the socket. */
function queryUdp({ descriptor, address, query, resolve }: Exchange): () => void {
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4', (message) => {
    if (isAnswerTo(query, message)) resolve(message);
  });
  socket.on('error', () => resolve(undefined)).once('connect', () => socket.send(query));
  // Connect the socket, so that it receives only from this server and fails at once if the server's port is closed.
  socket.bind({ fd: descriptor }, () => socket.connect(port, address));
  return () => socket.close();
}

function queryTcp({ descriptor, address, query, resolve }: Exchange): () => void {
  const socket = new Socket({ fd: descriptor, readable: true, writable: true });
  socket.on('error', () => resolve(undefined)).on('close', () => resolve(undefined));
  onMessages(socket, (answer) => resolve(isAnswerTo(query, answer) ? answer : undefined));
  socket.connect({ host: address, port }, () => socket.write(framed(query)));
  return () => socket.destroy();
}

export function onMessages(socket: Socket, onMessage: (packet: Buffer) => void): void {
  let received = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    while (received.length >= 2 && received.length >= received.readUInt16BE(0) + 2) {
      const end = received.readUInt16BE(0) + 2;
      onMessage(received.subarray(2, end));
      received = received.subarray(end);
    }
  });
}

/** Prefixes a DNS message with its length, as DNS over TCP requires (RFC 1035 4.2.2). */
export function framed(packet: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(packet.length);
  return Buffer.concat([length, packet]);
}
