import * as http2 from 'node:http2';

/**
 * The two calls of etcd's public API that the bench needs (`etcdserverpb.KV`: Put and Range), so that the very same
 * client asks etcd and our members. They are gRPC on `node:http2` itself, as small as it gets: what is measured shall
 * be Raft, not a library for calls. Messages are protobuf with two byte fields, written by hand.
 */

const prefixBytes = 5;
const answerHeaders = { ':status': 200, 'content-type': 'application/grpc' };

export const paths = { Put: '/etcdserverpb.KV/Put', Range: '/etcdserverpb.KV/Range' };
export type Call = keyof typeof paths;

function field(tag: number, bytes: Uint8Array): Buffer {
  const length = bytes.length < 0x80 ? [bytes.length] : [(bytes.length & 0x7f) | 0x80, bytes.length >> 7];
  return Buffer.concat([Buffer.from([tag * 8 + 2, ...length]), bytes]);
}

/** A PutRequest; without a value also a RangeRequest for one key. Both shorter than 16 KiB. */
export function encodePair(key: string, value?: Uint8Array): Buffer {
  const first = field(1, Buffer.from(key));
  return value === undefined ? first : Buffer.concat([first, field(2, value)]);
}

export function decodePair(bytes: Uint8Array): { key: string; value: Uint8Array } {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const low = bytes[at + 1] ?? 0;
    const start = at + (low < 0x80 ? 2 : 3);
    const length = low < 0x80 ? low : (low & 0x7f) + (bytes[at + 2] ?? 0) * 0x80;
    parts.push(bytes.subarray(start, start + length));
    at = start + length;
  }
  return { key: Buffer.from(parts[0] ?? []).toString(), value: parts[1] ?? new Uint8Array(0) };
}

export function frame(message: Uint8Array): Buffer {
  const bytes = Buffer.alloc(prefixBytes + message.length);
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, prefixBytes);
  return bytes;
}

/** All that comes on a stream, without the prefix of its one message. */
function collect(stream: http2.Http2Stream, onEnd: (message: Buffer) => void): void {
  const chunks: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  stream.on('end', () =>
    onEnd((chunks.length === 1 && chunks[0] ? chunks[0] : Buffer.concat(chunks)).subarray(prefixBytes)),
  );
}

export function serveKv(address: string, answer: (call: Call, request: Buffer) => Promise<Buffer>): void {
  const server = http2.createServer({ settings: { maxConcurrentStreams: 1000 } });
  server.on('stream', (stream: http2.ServerHttp2Stream, { ':path': path }) => {
    // A client that has gone.
    stream.on('error', () => undefined);
    const fail = (error: unknown): void => {
      if (!stream.destroyed)
        stream.respond(
          { ...answerHeaders, 'grpc-status': '14', 'grpc-message': encodeURI(String(error)) },
          { endStream: true },
        );
    };
    collect(
      stream,
      (request) =>
        void answer(path === paths.Put ? 'Put' : 'Range', request).then((bytes) => send(stream, bytes), fail),
    );
  });
  const [host, port] = address.split(':');
  server.listen(Number(port), host);
}

function send(stream: http2.ServerHttp2Stream, message: Buffer): void {
  if (stream.destroyed) return;
  stream.respond(answerHeaders, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(frame(message));
}
