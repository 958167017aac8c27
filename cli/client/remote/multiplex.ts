import { createWriteStream, mkdtempSync, rmSync } from 'node:fs';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Duplex, PassThrough, Transform, type Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { duplexOf } from '../../../proto/base/streams/duplex.ts';
import { joinStreams } from '../../../proto/base/streams/join-streams.ts';
import { AppError, errorCodes, toAppError, type ErrorCode } from '../../../proto/rpc/error.ts';
import { readNamed } from '../../base/read-file.ts';
import type { Link, OpeningLink } from './link.ts';

/**
 * Carries a link over one byte stream, so that a command needs only one SSH login. Both ends speak HTTP/2, the host after
 * a greeting line, and each request is one stream: `/agent`, `/manager` or `/file`.
 */

const greeting = 'tallship-multiplex-1';
/** The HTTP/2 flow control window. The default of 64 KiB would limit uploads to about 1 MB/s at a round-trip time of 50 ms. */
const windowBytes = 4 << 20;
const sessionOptions = { settings: { initialWindowSize: windowBytes }, maxSessionMemory: 256 };
/** Loads `node:http2` on first use, so that loading it does not delay the start of ssh. */
const http2 = () => process.getBuiltinModule('node:http2');

/** Serves `link` until the client disconnects. */
export async function serveMultiplexed(transport: Duplex, link: Link): Promise<void> {
  transport.write(`${greeting} ${link.hasManager ? 'manager' : 'agent'}\n`);
  const session = http2().performServerHandshake(transport, sessionOptions);
  session.setLocalWindowSize(windowBytes);
  const serve = async (stream: ServerHttp2Stream, path: string | undefined): Promise<void> => {
    if (path === '/file') {
      const directory = mkdtempSync(join(tmpdir(), 'tsctl-'));
      session.prependOnceListener('close', () => rmSync(directory, { recursive: true, force: true }));
      const file = join(directory, 'upload');
      await pipeline(stream.iterator({ destroyOnReturn: false }), createWriteStream(file, { mode: 0o600 }));
      return stream.respond({ location: encodeURIComponent(file) }, { endStream: true });
    }
    const open = path === '/manager' ? () => link.manager() : path === '/agent' ? link.agent : undefined;
    if (typeof open !== 'function') throw new AppError('unsupported', `unknown stream ${path}; upgrade the host`);
    const socket = await open();
    if (!stream.closed) stream.respond();
    joinStreams(stream, path === '/manager' ? withPrefaceSent(socket) : socket);
  };
  session.on('stream', (stream, headers) => {
    stream.on('error', () => undefined);
    serve(stream, headers[':path']).catch((error: unknown) => {
      const { code, message } = toAppError(error);
      if (stream.closed || stream.destroyed) return;
      stream.respond({ ':status': 502, code, message: encodeURIComponent(message) }, { endStream: true });
    });
  });
  transport.once('end', () => session.destroy());
  await new Promise((resolve) => session.on('error', () => undefined).once('close', resolve));
}

/**
 * Sends the HTTP/2 client preface to the manager on the client's behalf, and drops the client's own copy, which saves a round trip. gRPC
 * makes no call before it has the server's settings, and a manager sends those only after the preface, which is a constant (RFC 9113,
 * section 3.4).
 */
function withPrefaceSent(manager: Duplex): Duplex {
  const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
  let unseen = preface.length;
  const rest = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      const skipped = Math.min(unseen, chunk.length);
      unseen -= skipped;
      done(null, chunk.subarray(skipped));
    },
  });
  manager.write(preface);
  rest.pipe(manager);
  return duplexOf({ readable: manager, writable: rest });
}

/**
 * Opens the client's end of a multiplexed link. Returns undefined if `input` ends before the host's greeting. `onOpening` can send requests
 * without waiting for the greeting.
 */
export async function openMultiplexed(
  input: Readable,
  output: Writable,
  onOpening?: (link: OpeningLink) => void,
): Promise<Link | undefined> {
  const afterGreeting = new PassThrough();
  const transport = duplexOf({ readable: afterGreeting, writable: output });
  const session = http2().connect('http://tallship', { ...sessionOptions, createConnection: () => transport });
  // Ignore session errors, because each open stream reports the failure to its own caller.
  session.on('error', () => undefined);
  session.once('connect', () => session.destroyed || session.setLocalWindowSize(windowBytes));
  transport.once('end', () => session.destroy(connectionLost()));
  const opening: OpeningLink = {
    agent: async () => {
      // Return the stream before the host accepts it, which saves a round trip. If the host refuses, the stream fails with that error.
      const { stream, accepted } = request(session, '/agent');
      accepted.catch(() => undefined);
      return stream;
    },
    manager: async () => {
      // Wait until the host accepts the stream, because failover has to know whether this host has a manager.
      const { stream, accepted } = request(session, '/manager');
      await accepted;
      return stream;
    },
  };
  onOpening?.(opening);
  const role = await readGreeting(input);
  if (role === undefined) {
    session.destroy(connectionLost());
    return undefined;
  }
  // Ignore the pipeline's error, because the transport reports the same failure.
  pipeline(input, afterGreeting).catch(() => undefined);
  return {
    ...opening,
    hasManager: role === 'manager',
    sendFile: async (path) =>
      decodeURIComponent((await request(session, '/file', readNamed(path)).accepted).location ?? ''),
    isClosed: () => session.closed || session.destroyed,
    close: () => session.destroy(),
  };
}

/** Reads the host's greeting line and returns the role in it. Skips whatever the remote shell's startup files print first. */
function readGreeting(transport: Readable): Promise<string | undefined> {
  const pattern = new RegExp(`${greeting} (\\w+)\n`);
  return new Promise((resolve) => {
    let text = '';
    const read = (chunk: Buffer): void => {
      text = text.slice(-2 * greeting.length) + chunk.toString('latin1');
      const match = pattern.exec(text);
      if (match === null) return;
      transport.pause().off('data', read);
      transport.unshift(Buffer.from(text.slice(match.index + match[0].length), 'latin1'));
      resolve(match[1]);
    };
    transport.on('data', read);
    for (const event of ['end', 'error', 'close']) transport.on(event, () => resolve(undefined));
  });
}

function request(
  session: ClientHttp2Session,
  path: string,
  body?: Buffer,
): { stream: ClientHttp2Stream; accepted: Promise<IncomingHttpHeaders> } {
  const stream = session.request({ ':method': 'POST', ':path': path });
  skipEmptyWrites(stream);
  if (body !== undefined) stream.end(body);
  const accepted = new Promise<IncomingHttpHeaders>((resolve, reject) => {
    for (const event of ['error', 'close']) stream.on(event, () => reject(connectionLost()));
    stream.once('response', (headers) => {
      if (headers[':status'] === 200) return resolve(headers);
      const code = (Object.keys(errorCodes) as ErrorCode[]).find((known) => known === headers['code']);
      const refusal = new AppError(code ?? 'internal', decodeURIComponent(String(headers['message'])));
      reject(refusal);
      stream.destroy(refusal);
    });
  });
  return { stream, accepted };
}

/**
 * When a batch of writes to an HTTP/2 stream ends in an empty chunk, Node 20 and 22 free the batch's strings before sending them, and
 * the peer receives garbage. Node's HTTP client ends every request that has a `content-length` with such a chunk.
 */
function skipEmptyWrites(stream: Duplex): void {
  const writev = stream._writev?.bind(stream);
  if (writev === undefined) return;
  stream._writev = (chunks, done) => {
    const filled = chunks.filter(({ chunk }) => (chunk as string | Buffer).length > 0);
    if (filled.length === 0) return done();
    // Copy `allBuffers` to the new array: Node sets this property on a batch without strings, and `_writev` reads it.
    writev(Object.assign(filled, { allBuffers: Reflect.get(chunks, 'allBuffers') as unknown }), done);
  };
}

function connectionLost(): AppError {
  return new AppError('unavailable', 'the SSH connection was lost');
}
