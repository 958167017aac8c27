import { connect, type Socket } from 'node:net';
import { frame, paths, type Call } from './raft-kv.ts';

/**
 * A gRPC load generator that writes HTTP/2 frames itself (RFC 9113), because a `node:http2` client costs as much CPU as the servers.
 * It decodes no headers: a unary call has succeeded if the response has a message.
 */

const type = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 };
const flag = { endStream: 1, ack: 1, endHeaders: 4 };
const headerBytes = 9;

/** So few small requests always fit the server's flow control window, which is therefore not tracked. */
export const callsPerConnection = 100;

function encodeFrame(kind: number, flags: number, stream: number, payload: Buffer = Buffer.alloc(0)): Buffer {
  const bytes = Buffer.allocUnsafe(headerBytes + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes.writeUInt8(kind, 3);
  bytes.writeUInt8(flags, 4);
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, headerBytes);
  return bytes;
}

/** Literal fields without indexing (RFC 7541, section 6.2.2). */
function headerBlock(path: string): Buffer {
  const fields = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    ':authority': 'bench',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  const literal = (text: string): number[] => [text.length, ...Buffer.from(text)];
  return Buffer.from(Object.entries(fields).flatMap(([name, value]) => [0, ...literal(name), ...literal(value)]));
}

const headers = { Put: headerBlock(paths.Put), Range: headerBlock(paths.Range) };

export class KvClient {
  readonly #socket: Socket;
  readonly #calls = new Map<number, { readonly resolve: (succeeded: boolean) => void; hasMessage: boolean }>();
  #output: Buffer[] = [];
  #input: Buffer = Buffer.alloc(0);
  #lastStream = -1;

  constructor(address: string) {
    const [host, port] = address.split(':');
    this.#socket = connect({ host, port: Number(port), noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.on('error', () => this.close());
    this.#socket.on('close', () => this.#calls.forEach(({ resolve }) => resolve(false)));
    const oneGiB = Buffer.of(0x40, 0, 0, 0);
    this.#send(
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
      encodeFrame(type.settings, 0, 0),
      encodeFrame(type.windowUpdate, 0, 0, oneGiB),
    );
  }

  /** Resolves to whether the call succeeded. */
  call(name: Call, request: Buffer): Promise<boolean> {
    if (this.#socket.destroyed) throw new Error('the connection to a member is closed');
    const stream = (this.#lastStream += 2);
    this.#send(
      encodeFrame(type.headers, flag.endHeaders, stream, headers[name]),
      encodeFrame(type.data, flag.endStream, stream, frame(request)),
    );
    return new Promise((resolve) => this.#calls.set(stream, { resolve, hasMessage: false }));
  }

  close(): void {
    this.#socket.destroy();
  }

  #send(...frames: readonly Buffer[]): void {
    if (this.#output.length === 0) setImmediate(() => this.#socket.write(Buffer.concat(this.#output.splice(0))));
    this.#output.push(...frames);
  }

  #receive(chunk: Buffer): void {
    let input = Buffer.concat([this.#input, chunk]);
    while (input.length >= headerBytes) {
      const end = headerBytes + input.readUIntBE(0, 3);
      if (input.length < end) break;
      this.#handle(input.readUInt8(3), input.readUInt8(4), input.readUInt32BE(5), input.subarray(headerBytes, end));
      input = input.subarray(end);
    }
    this.#input = input;
  }

  #handle(kind: number, flags: number, stream: number, payload: Buffer): void {
    if (kind === type.settings && flags !== flag.ack) this.#send(encodeFrame(kind, flag.ack, 0));
    if (kind === type.ping && flags !== flag.ack) this.#send(encodeFrame(kind, flag.ack, 0, payload));
    const call = this.#calls.get(stream);
    if (call === undefined) return;
    if (kind === type.data && payload.length > 0) call.hasMessage = true;
    if (kind !== type.reset && (flags & flag.endStream) === 0) return;
    this.#calls.delete(stream);
    call.resolve(call.hasMessage && kind !== type.reset);
  }
}
