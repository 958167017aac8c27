import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import type { ServiceTypes } from '../gen/index.ts';
import type { ClientCredential } from '../gen/tallship/v1/ClientCredential.ts';
import { protocolKey, protocolVersion } from '../model/cluster/format-version.ts';
import type { MethodRole } from '../model/rights/rights.ts';
import { directProtocol } from './direct/direct.ts';
import { serveDirectly, type DirectService } from './direct/direct-server.ts';
import { AppError } from './error.ts';
import { sshKeepaliveTimeoutMs, widenFlowWindow } from './flow-window.ts';
import { toGrpcHandler, type AnyCall } from './grpc-handler.ts';
import { type Identity, identityOf } from './tls/identity.ts';
import type { TlsListener } from './listener.ts';
import { LocalListener } from './local-listener.ts';
import { messagesOf } from './messages.ts';
import {
  messageBytesMax,
  serviceDefinition,
  type Decoded,
  type Encodable,
  type Method,
  type RpcType,
  type ServiceName,
} from './protocol.ts';
import { toStatus, warningKey } from './status.ts';
import { writeTo } from './write-stream.ts';

/** What a handler knows about a call: who makes it, its metadata, and its abort signal. */
export interface CallContext {
  /**
   * The caller's identity. It is undefined if the caller has no certificate of this cluster, and `local` if the call came over the unix
   * socket, which only root can open.
   */
  readonly peer: Identity | 'local' | undefined;
  /** The caller's client credential, also on the leader if a follower has forwarded the call. */
  readonly credential?: ClientCredential | undefined;
  /** Aborted when the caller gives up or its connection is gone. */
  readonly signal: AbortSignal;
  readonly metadata: grpc.Metadata;
  /** Address of the caller as the socket shows it. */
  readonly address: string;
  /** Sends the caller a warning for its user, at most once and before the response. A direct call cannot carry one. */
  readonly warn?: (text: string) => void;
}

/**
 * The server's side of a bidirectional stream. Iterating yields the requests, and `write` resolves when there is room for more responses.
 */
export interface Duplex<Request, Response> extends AsyncIterable<Request> {
  write(message: Response): Promise<void>;
}

/** The handler signature for each kind of RPC. A handler that throws an `AppError` ends the call with that error. */
interface Handlers<Request, Response> {
  unary: (request: Request, context: CallContext) => Promise<Response>;
  serverStream: (request: Request, context: CallContext) => AsyncIterable<Response>;
  clientStream: (requests: AsyncIterable<Request>, context: CallContext) => Promise<Response>;
  duplex: (stream: Duplex<Request, Response>, context: CallContext) => Promise<void>;
}

type HandlerOf<Rpc> = Rpc extends RpcType
  ? Handlers<Decoded<Rpc['request']>, Encodable<Rpc['response']>>[Rpc['kind']]
  : never;

/** What a component implements to serve one service; the methods carry the proto's names. */
export type Implementation<Name extends ServiceName> = {
  [Rpc in keyof ServiceTypes[Name]]: HandlerOf<ServiceTypes[Name][Rpc]>;
};

export type Implementations = { readonly [Name in ServiceName]?: Implementation<Name> };

type AnyMethod = (input: unknown, context: CallContext) => unknown;

interface AdmittedClient {
  /** The gRPC services that this client may call. No others are served on its connection. */
  readonly services: Implementations;
  /** Whether the client's credential is still valid. The connection is closed when this returns false. */
  readonly isValid: () => boolean;
}

/**
 * Looks up a client by its DER certificate, which the cluster's root CA has not signed, and returns undefined if it is unknown. TLS has
 * already verified that the peer has the certificate's key.
 */
export type AdmitClient = (certificate: Uint8Array) => AdmittedClient | undefined;

const clientCheckPeriodMs = 250;
const workerMessageBytesMax = 4 * 1024 * 1024;

export interface ServerOptions {
  readonly admitClient?: AdmitClient;
  /** The address to listen on, as `host:port` or `unix:/path`. */
  readonly address: string;
  /** The TLS listener. It is absent for unix sockets, whose callers are `local`. */
  readonly listener?: TlsListener;
  readonly services: Implementations;
  /** Called for internal errors. */
  readonly onError: (method: string, error: unknown) => void;
}

export interface RpcServer {
  readonly port: number;
  /** Stops the server. Running calls get `graceMs` to finish, and are then ended. */
  stop(graceMs?: number): Promise<void>;
}

/**
 * The certificate roles that may call a method with this `role` option. Undefined if the method needs no certificate. The manager makes
 * further checks of a user's rights.
 */
function certificateRolesOf(role: MethodRole): readonly Identity['role'][] | undefined {
  if (role === 'anyone') return undefined;
  if (role === 'manager') return ['manager'];
  return ['manager', role === 'node' ? 'worker' : 'operator'];
}

function findRefusal({ role }: Method, peer: Identity | undefined): AppError | undefined {
  const roles = certificateRolesOf(role);
  if (roles === undefined || (peer !== undefined && roles.includes(peer.role))) return undefined;
  if (peer === undefined) {
    return new AppError(
      'unauthenticated',
      'a valid cluster certificate is required; a client credential may have been revoked or have expired',
    );
  }
  return new AppError(
    'forbidden',
    `node ${peer.nodeId} is not a ${roles[0]}; only ${roles.join('s and ')}s may do this`,
  );
}

/** Rejects callers before their message is read: decoding one can cost a thousand times more than sending it. */
function authorizerOf(handlers: readonly Handler[]): grpc.ServerInterceptor {
  const methods = new Map(handlers.map(({ method }) => [method.path, method]));
  return ({ path }, call) => {
    const method = methods.get(path);
    const refusal = method && findRefusal(method, peerOf(call));
    // Return an authorized call unwrapped, because a pass-through interceptor would add work to every message.
    if (refusal === undefined) return call as grpc.ServerInterceptingCall;
    return new grpc.ServerInterceptingCall(call, { start: () => call.sendStatus(toStatus(refusal)) });
  };
}

/**
 * Limits per connection, by the peer's role. gRPC buffers and decodes a message before a handler sees it, so anonymous peers and
 * compromised workers get less memory to exhaust. A worker's limit still holds the statuses of ten thousand tasks.
 */
const limits: Readonly<Record<Identity['role'] | 'anonymous', grpc.ServerOptions>> = {
  anonymous: {
    'grpc.max_receive_message_length': 64 * 1024,
    'grpc.max_concurrent_streams': 4,
    'grpc.max_connection_age_ms': 60_000,
    'grpc.max_connection_age_grace_ms': 10_000,
  },
  worker: { 'grpc.max_receive_message_length': workerMessageBytesMax },
  manager: {},
  operator: {},
};

interface Handler {
  readonly method: Method;
  readonly handle: AnyMethod;
}

/** Starts a gRPC server. Rejects if the address is in use. */
export async function serve(options: ServerOptions): Promise<RpcServer> {
  return options.listener === undefined ? serveLocally(options) : serveRemotely(options, options.listener);
}

async function serveLocally(options: ServerOptions): Promise<RpcServer> {
  const handlers = handlersOf(options.services);
  // Use the long keepalive timeout, because clients that log in with SSH arrive on this socket.
  const server = createServer(handlers, options, { 'grpc.keepalive_timeout_ms': sshKeepaliveTimeoutMs });
  const connections = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
  widenFlowWindow(server);
  const listener = new LocalListener();
  const port = await listener.listen(options.address, (socket, isDirect) =>
    isDirect ? acceptDirect(socket, 'local', handlers, options) : connections.injectConnection(socket),
  );
  return { port, stop: (graceMs) => stop([server], listener, graceMs) };
}

async function serveRemotely(options: ServerOptions, listener: TlsListener): Promise<RpcServer> {
  const handlers = handlersOf(options.services);
  const byRole = Object.entries(limits).map(([caller, limit]) => {
    const server = createServer(handlers, options, { ...limit, interceptors: [authorizerOf(handlers)] });
    // Insecure credentials are safe here, because the listener has already terminated TLS.
    const connections = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
    if (caller !== 'anonymous') widenFlowWindow(server);
    return { caller, server, connections };
  });
  const port = await listener.listen(options.address, (socket) => {
    const raw = socket.authorized ? socket.getPeerCertificate().raw : undefined;
    const peer = raw && identityOf(raw);
    if (socket.alpnProtocol === directProtocol) return acceptDirect(socket, peer, handlers, options);
    const unsigned: Buffer | undefined = socket.authorized ? undefined : socket.getPeerCertificate()?.raw;
    const client = unsigned && options.admitClient?.(unsigned);
    if (client !== undefined) return serveClient(socket, client, options);
    byRole.find(({ caller }) => caller === (peer?.role ?? 'anonymous'))?.connections.injectConnection(socket);
  });
  const servers = byRole.map(({ server }) => server);
  return { port, stop: (graceMs) => stop(servers, listener, graceMs) };
}

function serveClient(socket: TLSSocket, { services, isValid }: AdmittedClient, options: ServerOptions): void {
  const server = createServer(handlersOf(services), options);
  const validityCheck = setInterval(() => {
    if (isValid()) return;
    clearInterval(validityCheck);
    // Close the connection after a delay, so that a client that revokes its own credential still receives the response.
    setTimeout(() => socket.destroy(), clientCheckPeriodMs);
  }, clientCheckPeriodMs);
  socket.once('close', () => {
    clearInterval(validityCheck);
    server.forceShutdown();
  });
  const connections = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
  widenFlowWindow(server);
  connections.injectConnection(socket);
}

function createServer(
  handlers: readonly Handler[],
  options: ServerOptions,
  settings: grpc.ServerOptions = {},
): grpc.Server {
  const server = new grpc.Server({
    'grpc.max_receive_message_length': messageBytesMax,
    'grpc.max_send_message_length': messageBytesMax,
    'grpc.keepalive_time_ms': 10_000,
    'grpc.keepalive_timeout_ms': 10_000,
    'grpc.keepalive_permit_without_calls': 1,
    ...settings,
  });
  for (const handler of handlers) server.addService({ call: handler.method }, { call: adapt(handler, options) });
  return server;
}

function checkProtocol(metadata: grpc.Metadata): void {
  const required = Number(metadata.get(protocolKey)[0] ?? 1);
  if (required <= protocolVersion) return;
  throw new AppError(
    'unsupported',
    `the client needs protocol version ${required}, but this manager has version ${protocolVersion}; upgrade it`,
  );
}

function handlersOf(services: Implementations): readonly Handler[] {
  return Object.entries(services).flatMap(([service, implementation]) => {
    const methods = implementation as unknown as Record<string, AnyMethod>;
    return Object.entries(serviceDefinition(service as ServiceName)).map(([name, method]) => {
      const handle = methods[name]?.bind(implementation);
      if (handle === undefined) throw new Error(`${service}.${name} has no handler`);
      return { method, handle };
    });
  });
}

async function stop(
  servers: readonly grpc.Server[],
  listener: TlsListener | LocalListener,
  graceMs = 1000,
): Promise<void> {
  const { promise: graceEnded, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(() => {
    for (const server of servers) server.forceShutdown();
    listener.cutOff();
    // Stop waiting after the grace period, because grpc-js never reports the end of a connection that was about to break.
    resolve();
  }, graceMs);
  const ends = servers.map((server) => promisify(server.tryShutdown.bind(server))());
  await Promise.all([Promise.race([Promise.all(ends), graceEnded]), listener.close()]);
  clearTimeout(timer);
}

function acceptDirect(
  socket: Socket,
  peer: CallContext['peer'],
  handlers: readonly Handler[],
  options: ServerOptions,
): void {
  const address = peer === 'local' ? 'unknown' : `${socket.remoteAddress}:${socket.remotePort}`;
  const find = (path: string, metadata: grpc.Metadata): DirectService => {
    const found = handlers.find(({ method }) => method.path === path && method.direct !== undefined);
    if (found === undefined) throw new AppError('unsupported', `unknown method ${path}`);
    const refusal = peer === 'local' ? undefined : findRefusal(found.method, peer);
    if (refusal !== undefined) throw refusal;
    return {
      method: found.method,
      handle: (input, signal) => found.handle(input, { peer, signal, metadata, address }),
      onError: (error) => report(path, error, options),
    };
  };
  serveDirectly(socket, find, peer !== 'local' && peer?.role === 'worker' ? workerMessageBytesMax : messageBytesMax);
}

function report(path: string, error: unknown, { onError }: ServerOptions): void {
  if (!(error instanceof AppError) || error.code === 'internal')
    onError(path.replace(/^.*\.(\w+)\/(\w+)$/, '$1.$2'), error);
}

function peerOf(call: Pick<AnyCall, 'getAuthContext'>): Identity | undefined {
  // The certificate can be trusted, because grpc-js provides it only when TLS has verified it against the root CA.
  const raw = call.getAuthContext().sslPeerCertificate?.raw;
  return raw === undefined ? undefined : identityOf(raw);
}

function adapt({ method, handle }: Handler, options: ServerOptions): grpc.UntypedHandleCall {
  const run = (call: AnyCall, signal: AbortSignal): unknown => {
    const { metadata } = call;
    checkProtocol(metadata);
    const peer = options.listener === undefined ? 'local' : peerOf(call);
    const warn = (text: string): void => {
      const headers = new grpc.Metadata();
      headers.set(warningKey, Buffer.from(text));
      call.sendMetadata(headers);
    };
    const context: CallContext = { peer, signal, metadata, address: call.getPeer(), warn };
    if (!method.requestStream) return handle(call.request, context);
    const messages = messagesOf(call);
    if (!method.responseStream) return handle(messages, context);
    const write = (message: object): Promise<void> => writeTo(call, message, signal);
    return handle({ [Symbol.asyncIterator]: () => messages, write }, context);
  };
  return toGrpcHandler(method, run, (error) => report(method.path, error, options));
}
