import type { IncomingMessage, ServerResponse } from 'node:http';
import { type Duplex, PassThrough } from 'node:stream';
import type { Readable, Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { ZodType } from 'zod';
import { duplexOf } from '../../../proto/base/streams/duplex.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { scopeOf, type RequestScope } from '../../../proto/rpc/rights/request-scope.ts';
import { parseFilters } from '../filters.ts';
import type { Filters } from '../filters.ts';
import { inShape } from './known-case.ts';
import { refuseFields } from '../mapping/unhonoured.ts';
import { guarded } from './streams.ts';

const bodyBytesMax = 16 << 20;

/** Sends a response through Node's HTTP server, or directly on an upgraded connection. */
export interface Responder {
  /** Sends the status and headers, and returns the stream for the body. */
  begin(status: number, headers: Readonly<Record<string, string>>): Writable;
  /** Takes over the connection as a bidirectional stream. */
  hijack(contentType: string): Duplex;
  /** Turns the connection into a WebSocket; absent when the client did not ask for one. */
  readonly webSocket?: () => Promise<Duplex>;
  hasBegun(): boolean;
}

/** One request and its response, in Docker's conventions. */
export class Exchange {
  readonly version: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage['headers'];
  readonly body: Readable;
  /** The stacks and objects that the request may access. Set only if its credential is limited to stacks. */
  readonly scope: RequestScope | undefined;
  readonly #operation: string;
  readonly #signal: () => AbortSignal;
  readonly #responder: Responder;

  constructor(
    request: {
      readonly headers: IncomingMessage['headers'];
      readonly body: Readable;
      readonly signal: () => AbortSignal;
    },
    target: {
      /** The route's method and pattern. */
      readonly operation: string;
      readonly version: string;
      readonly parameters: Readonly<Record<string, string>>;
      readonly query: URLSearchParams;
    },
    responder: Responder,
  ) {
    this.headers = request.headers;
    this.scope = scopeOf(request.headers);
    this.body = guarded(request.body);
    this.#signal = request.signal;
    this.#operation = target.operation;
    this.version = target.version;
    this.parameters = target.parameters;
    this.query = target.query;
    this.#responder = responder;
  }

  /** Aborts when the client disconnects. */
  get signal(): AbortSignal {
    return this.#signal();
  }

  get begun(): boolean {
    return this.#responder.hasBegun();
  }

  /** Whether the client is `tsctl`, which sends this Host header. */
  get isOwnClient(): boolean {
    return this.headers.host === 'tallship';
  }

  /** The value of a path parameter of the route, such as `id`. */
  parameter(name: string): string {
    return this.parameters[name] ?? '';
  }

  /** The value of a request header, or an empty string if the header is absent. */
  header(name: string): string {
    return [this.headers[name]].flat()[0] ?? '';
  }

  text(name: string): string {
    return this.query.get(name) ?? '';
  }

  /** Reads a boolean query parameter as Docker does: every value is true except an empty string, `0`, `no`, `false` and `none`. */
  flag(name: string, fallback = false): boolean {
    const value = this.query.get(name);
    if (value === null) return fallback;
    return !['', '0', 'no', 'false', 'none'].includes(value.trim().toLowerCase());
  }

  /** Reads an integer query parameter. Returns undefined if it is absent, and throws `invalid` if it is not an integer. */
  number(name: string): number | undefined {
    const value = this.query.get(name);
    if (value === null || value === '') return undefined;
    const number = Number(value);
    if (!Number.isInteger(number)) throw new AppError('invalid', `strconv.Atoi: parsing "${value}": invalid syntax`);
    return number;
  }

  filters(allowed: readonly string[]): Filters {
    return parseFilters(this.text('filters'), allowed);
  }

  /** Parses the body as JSON that matches `schema`. An empty body counts as an empty object. Throws `invalid` for an unsupported field. */
  async json<T>(schema: ZodType<T>): Promise<T> {
    const text = await this.#readText();
    if (text !== '') this.#expectJson();
    let value: unknown;
    try {
      value = text.trim() === '' ? {} : JSON.parse(text);
    } catch (error) {
      throw new AppError('invalid', `invalid JSON: ${error instanceof Error ? error.message : 'broken'}`);
    }
    refuseFields(this.#operation, value);
    return inShape(schema, value);
  }

  /** Discards the request body, so that it is not mistaken for the input that may follow on the connection. */
  async skipBody(): Promise<void> {
    if (this.headers['content-length'] !== undefined) await finished(this.body.resume());
  }

  #expectJson(): void {
    const type = this.headers['content-type'] ?? '';
    if (/^application\/json(?:\s*;|$)/i.test(type)) return;
    throw new AppError('invalid', `unsupported Content-Type header (${type}): must be 'application/json'`);
  }

  async #readText(): Promise<string> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of this.body as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > bodyBytesMax) throw new AppError('invalid', 'request body too large');
    }
    return Buffer.concat(chunks).toString('utf8');
  }

  send(status: number, value?: unknown, headers: Readonly<Record<string, string>> = {}): void {
    this.sendJson(status, value === undefined ? undefined : JSON.stringify(value), headers);
  }

  /** Like `send`, for a value that is already serialized. */
  sendJson(status: number, json: string | undefined, headers: Readonly<Record<string, string>> = {}): void {
    const text = json === undefined ? '' : `${json}\n`;
    const type = json === undefined ? {} : { 'Content-Type': 'application/json' };
    const length = status === 204 || status === 304 ? {} : { 'Content-Length': String(Buffer.byteLength(text)) };
    guarded(this.#responder.begin(status, { ...type, ...length, ...headers })).end(text);
  }

  /** Starts a response of unknown length, and returns the stream for its body. */
  stream(contentType: string, status = 200, headers: Readonly<Record<string, string>> = {}): Writable {
    return guarded(this.#responder.begin(status, { 'Content-Type': contentType, ...headers }));
  }

  /** Takes over the connection as a bidirectional stream. The request body must have been read first. */
  hijack(contentType: string): Duplex {
    return guarded(this.#responder.hijack(contentType));
  }

  /** Upgrades the connection to a WebSocket. Throws `invalid` if the client did not request that. */
  async webSocket(): Promise<Duplex> {
    if (this.#responder.webSocket === undefined) throw new AppError('invalid', 'not a websocket request');
    return guarded(await this.#responder.webSocket());
  }

  /** Sends a stream as the body, and waits for its end. */
  async pipe(source: Readable, contentType: string, headers: Readonly<Record<string, string>> = {}): Promise<void> {
    const target = this.stream(contentType, 200, headers);
    source.on('error', (error) => target.destroy(error));
    source.pipe(target);
    await finished(target).catch(() => source.destroy());
  }

  /** Like `pipe`, for a producer that writes to a stream. */
  async pipeFrom(produce: (target: Writable) => Promise<unknown>, contentType: string): Promise<void> {
    const source = new PassThrough();
    const producing = produce(source).catch((error: Error) => source.destroy(error));
    await this.pipe(source, contentType);
    await producing;
  }
}

/** Takes a request's socket away from Node's HTTP parser, which would read a container's input as HTTP. */
export function detachParser({ socket }: IncomingMessage): Duplex {
  // After `removeAllListeners`, the socket would resume as if it still had a `data` listener, and drop the input.
  for (const event of ['data', 'end'])
    for (const listener of socket.listeners(event)) socket.off(event, listener as () => void);
  // The parser reads directly from the socket's handle, until the socket gets a listener.
  const ignore = (): void => undefined;
  return socket.on('readable', ignore).off('readable', ignore);
}

/** Yields the input that a client writes after its request without asking for an upgrade, as dockerode does. */
async function* inputBehind(request: IncomingMessage): AsyncGenerator<Buffer> {
  const socket = detachParser(request);
  try {
    yield* socket.iterator({ destroyOnReturn: false });
  } catch {
    // Treat a disconnect as the end of the input.
  }
}

/** Creates the responder for a request that Node's HTTP server did not treat as an upgrade. */
export function httpResponder(response: ServerResponse): Responder {
  return {
    begin(status, headers) {
      response.writeHead(status, headers);
      // Flush the headers of a stream, because its body may not start for a long time. A body of known length follows immediately and
      // shares a write with the headers.
      if (!('Content-Length' in headers)) response.flushHeaders();
      return response;
    },
    hijack(contentType) {
      const { headers, socket } = response.req;
      if (headers.upgrade !== undefined) {
        // Go clients send `Upgrade` without `Connection: Upgrade`. Docker treats that as an upgrade but Node does not, so switch protocols
        // here.
        const upgrade = { Connection: 'Upgrade', Upgrade: headers.upgrade };
        response.writeHead(101, 'UPGRADED', { 'Content-Type': contentType, ...upgrade }).flushHeaders();
        return duplexOf({ readable: inputBehind(response.req), writable: socket });
      }
      // A client that did not ask for an upgrade reads the body until the connection closes.
      response.shouldKeepAlive = false;
      response.useChunkedEncodingByDefault = false;
      response.writeHead(200, { 'Content-Type': contentType });
      response.flushHeaders();
      const isCounted = headers['content-length'] !== undefined;
      return duplexOf({ readable: isCounted ? inputBehind(response.req) : response.req, writable: response });
    },
    hasBegun: () => response.headersSent,
  };
}
