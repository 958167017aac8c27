import { createServer, STATUS_CODES } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { Readable } from 'node:stream';
import type { Duplex } from 'node:stream';
import { createWebSocketStream, WebSocketServer } from 'ws';
import { hasRole, holderOf } from '../../../proto/model/rights/rights.ts';
import { AppError, errorCodes, reasonHeader, toAppError } from '../../../proto/rpc/error.ts';
import { deniedToReadOnly, isReadOnly } from '../../../proto/rpc/rights/read-only.ts';
import { deniedToScope, scopeHeader } from '../../../proto/rpc/rights/request-scope.ts';
import { withActor } from '../actor.ts';
import { detachParser, Exchange, httpResponder } from './exchange.ts';
import type { Responder } from './exchange.ts';
import type { TlsIdentity } from './listen.ts';
import type { Route, Router } from './router.ts';
import { apiVersion, splitVersion } from '../version.ts';

export type Handler = (exchange: Exchange) => void | Promise<void>;

export interface ServerLog {
  warn(details: object, message: string): void;
}

/**
 * TLS options that require a client certificate. `allowHalfOpen` lets a client end its input and keep reading, as `docker run -i` does.
 * Node's plain HTTP server allows that by default.
 */
const mutualTls = { requestCert: true, rejectUnauthorized: true, allowHalfOpen: true };

/** Allows headers of 1 MiB, as Docker does. The scope header lists tasks and images, and may exceed Node's default limit. */
const limits = { maxHeaderSize: 1 << 20 };

const idleMsMax = 60_000;

/**
 * Connections that have carried a request whose credential is limited to stacks, and may carry no further requests. The leader adds that
 * limit only to a tunnel's first request, so later requests would be unrestricted.
 */
const scopedConnections = new WeakSet<Duplex>();

type Headers = Readonly<Record<string, string>>;

/** The headers of every response. `version` is the Tallship version, such as `0.1.0`. */
function commonHeaders(version: string): Headers {
  return {
    'Api-Version': apiVersion,
    'Docker-Experimental': 'false',
    Ostype: 'linux',
    Server: `Tallship/${version} (linux)`,
  };
}

/** Returns a server that is not listening yet. With `tls`, it requires client certificates. */
export function makeServer(router: Router<Handler>, log: ServerLog, version: string, tls?: TlsIdentity): Server {
  const headers = commonHeaders(version);
  const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    lingerForBody(request);
    void serve(router, log, plainCall(request, response));
  };
  const server =
    tls === undefined
      ? createServer(limits, onRequest)
      : createTlsServer({ ...limits, ...tls, ...mutualTls }, onRequest);
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    void serve(router, log, upgradedCall(request, socket, head, headers));
  });
  // Disable the request timeout, because log and event streams last for days and uploads may be slow.
  server.requestTimeout = 0;
  server.headersTimeout = 60_000;
  server.keepAliveTimeout = idleMsMax;
  return server;
}

/**
 * Keeps a connection open for reading until the request's body has arrived (RFC 9112, 9.6). Node calls `destroySoon` after a
 * connection's last response. A client that is still sending would then get EPIPE or a reset, and lose a response such as a refusal.
 */
function lingerForBody(request: IncomingMessage): void {
  const { socket } = request;
  const close = (): void => Socket.prototype.destroySoon.call(socket);
  socket.destroySoon = () => {
    if (request.complete) return close();
    socket.setTimeout(idleMsMax).end();
    request.once('end', close).resume();
  };
}

interface Call {
  readonly request: IncomingMessage;
  readonly headers: IncomingMessage['headers'];
  readonly body: Readable;
  readonly responder: Responder;
  /**
   * Returns a signal that aborts when the client disconnects. It is a function because a getter in an object literal keeps the whole
   * request alive until a full garbage collection.
   */
  readonly signal: () => AbortSignal;
}

async function serve(router: Router<Handler>, log: ServerLog, call: Call): Promise<void> {
  const { request, responder } = call;
  try {
    if (scopedConnections.has(request.socket))
      throw new AppError('forbidden', 'permission denied: this credential can send only one request per connection');
    if (scopeHeader in request.headers) scopedConnections.add(request.socket);
    const url = new URL(request.url ?? '/', 'http://engine');
    const { version, path } = splitVersion(url.pathname);
    const match = router.match(request.method ?? 'GET', path);
    if (match === undefined) throw new AppError('unknownRoute', 'page not found');
    const operation = `${match.method} ${match.pattern}`;
    const target = { operation, version, query: url.searchParams, parameters: match.parameters };
    const exchange = new Exchange(call, target, responder);
    authorize(match, exchange, `${request.method} ${path}`);
    await withActor(request.headers, () => match.handler(exchange));
  } catch (error) {
    fail(toAppError(error), call, log);
  }
}

function authorize({ role = 'admin', scopeRule }: Route<Handler>, exchange: Exchange, action: string): void {
  const { headers, scope } = exchange;
  if (scope !== undefined && !hasRole(scope.credential, role))
    throw deniedToScope(scope, `do this: it needs ${holderOf(role)} (${action})`);
  if (isReadOnly(headers) && role !== 'read-only') throw deniedToReadOnly(action);
  if (scope === undefined) return;
  if (scopeRule === undefined)
    throw deniedToScope(scope, `do this: it needs a credential that is not limited to stacks (${action})`);
  scopeRule(exchange, scope);
}

function fail(error: AppError, { request, responder, signal }: Call, log: ServerLog): void {
  if (signal().aborted) return;
  if (error.code === 'internal') log.warn({ url: request.url, error }, 'API request failed');
  // If the status has already been sent, closing the connection is the only way to report the error.
  if (responder.hasBegun()) request.socket.destroy();
  else sendError(responder, error);
}

export function sendError(responder: Responder, error: AppError): void {
  const text = `${JSON.stringify({ message: error.message })}\n`;
  const headers = { 'Content-Type': 'application/json', 'Content-Length': String(Buffer.byteLength(text)) };
  const reason = error.reason === undefined ? {} : { [reasonHeader]: error.reason };
  responder.begin(errorCodes[error.code].http, { ...headers, ...reason }).end(text);
}

function plainCall(request: IncomingMessage, response: ServerResponse): Call {
  let signal: AbortSignal | undefined;
  return {
    request,
    headers: request.headers,
    body: request,
    responder: httpResponder(response),
    // Create the signal on demand, because most requests never use it and aborting it captures a stack trace.
    signal: () => (signal ??= closeSignal(response)),
  };
}

function closeSignal(response: ServerResponse): AbortSignal {
  if (response.closed) return AbortSignal.abort();
  const gone = new AbortController();
  response.on('close', () => gone.abort());
  return gone.signal;
}

/** Builds the call for an upgraded connection, on which Node does not write the response. */
function upgradedCall(request: IncomingMessage, upgraded: Duplex, head: Buffer, common: Headers): Call {
  upgraded.on('error', () => upgraded.destroy());
  // With an open input, dockerode announces a chunked body and never sends one. A chunked body therefore counts only if it has arrived with
  // the headers, and such a client must wait for the response before it writes the input.
  const isBodyAbsent = !request.complete && request.headers['content-length'] === undefined;
  const socket = isBodyAbsent ? detachParser(request) : upgraded;
  const body = isBodyAbsent ? Readable.from([]) : request;
  const gone = new AbortController();
  socket.on('close', () => {
    gone.abort();
    // Node does not abort the body of an upgrade request, so a handler would wait for it forever.
    if (!request.complete) request.destroy();
  });
  if (head.length > 0 && !wantsWebSocket(request)) socket.unshift(head);
  const responder = socketResponder(request, socket, head, common);
  return { request, headers: request.headers, body, signal: () => gone.signal, responder };
}

function wantsWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

function socketResponder(request: IncomingMessage, socket: Duplex, head: Buffer, common: Headers): Responder {
  let begun = false;
  const begin = (status: string, headers: Headers): Duplex => {
    begun = true;
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    socket.write(`HTTP/1.1 ${status}\r\n${lines.join('')}\r\n`);
    return socket;
  };
  const webSocket = (): Promise<Duplex> => {
    begun = true;
    return new Promise((resolve, reject) => {
      // After a bad handshake, ws closes the socket without calling back.
      socket.once('close', () => reject(new AppError('invalid', 'the WebSocket handshake failed')));
      webSockets.handleUpgrade(request, socket, head, (client) => resolve(createWebSocketStream(client)));
    });
  };
  return {
    begin(status, headers) {
      // Discard what is left of the request, because a socket closes only once the client's end has been read.
      socket.once('finish', () => {
        request.resume();
        socket.resume();
      });
      return begin(`${status} ${STATUS_CODES[status] ?? ''}`, { ...common, ...headers, Connection: 'close' });
    },
    hijack(contentType) {
      const upgrade = { Connection: 'Upgrade', Upgrade: request.headers.upgrade ?? 'tcp' };
      return begin('101 UPGRADED', { 'Content-Type': contentType, ...upgrade, ...common });
    },
    ...(wantsWebSocket(request) ? { webSocket } : {}),
    hasBegun: () => begun,
  };
}

const webSockets = new WebSocketServer({ noServer: true });
