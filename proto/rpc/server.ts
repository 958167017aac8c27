import type { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import type { ServiceTypes } from '../gen/index.ts';
import { protocolKey, protocolVersion } from '../model/format.ts';
import { directProtocol } from './direct.ts';
import { serveDirectly, type DirectService } from './direct-server.ts';
import { AppError } from './error.ts';
import { type Identity, identityOf } from './identity.ts';
import type { TlsListener } from './listener.ts';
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
import { toStatus } from './status.ts';
import { writeTo } from './write.ts';

/** What a handler knows of a call beside its request. */
export interface CallContext {
  /** Undefined: no certificate of this cluster. `local`: came over the unix socket, which only root can open. */
  readonly peer: Identity | 'local' | undefined;
  /** Aborted when the caller gives up or its connection is gone. */
  readonly signal: AbortSignal;
  readonly metadata: grpc.Metadata;
  /** Address of the caller as the socket shows it. */
  readonly address: string;
}

/** Messages of the caller come by iteration; `write` resolves when there is room for more. */
export interface Duplex<Request, Response> extends AsyncIterable<Request> {
  write(message: Response): Promise<void>;
}

/** A handler of each kind. Throwing an `AppError` ends the call with it. */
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

type AnyCall = grpc.ServerUnaryCall<object, object> &
  grpc.ServerReadableStream<object, object> &
  grpc.ServerWritableStream<object, object> &
  grpc.ServerDuplexStream<object, object>;
type AnyMethod = (input: unknown, context: CallContext) => unknown;

interface AdmittedClient {
  /** The only services on the client's connection. */
  readonly services: Implementations;
  /** The connection is closed when this turns false. */
  readonly isValid: () => boolean;
}

/** Recognizes a DER certificate that the root has not signed. TLS has verified that the peer has its key. */
export type AdmitClient = (certificate: Uint8Array) => AdmittedClient | undefined;

const clientCheckPeriodMs = 250;
const workerMessageBytesMax = 4 * 1024 * 1024;

export interface ServerOptions {
  readonly admitClient?: AdmitClient;
  /** `host:port` or `unix:/path`. */
  readonly address: string;
  /** Absent for unix sockets, whose callers are `local`. */
  readonly listener?: TlsListener;
  readonly services: Implementations;
  /** Told of every error that is not the caller's fault. */
  readonly onError: (method: string, error: unknown) => void;
}

export interface RpcServer {
  readonly port: number;
  /** Waits for running calls for `graceMs`, then ends them. */
  stop(graceMs?: number): Promise<void>;
}

/** By whose certificates each service may be called; undefined: also without one. */
const callers: Readonly<Record<ServiceName, readonly Identity['role'][] | undefined>> = {
  CertificateAuthority: undefined,
  Control: ['manager', 'operator'],
  Dispatcher: ['manager', 'worker'],
  RaftTransport: ['manager'],
  Telemetry: ['manager', 'operator'],
  LogStore: ['manager', 'worker'],
  StateEncryption: ['manager', 'operator'],
  ImageRetention: ['manager', 'worker'],
};

function findRefusal(path: string, peer: Identity | undefined): AppError | undefined {
  const [, name] = /\.(\w+)\/\w+$/.exec(path) ?? [];
  const roles = callers[name as ServiceName];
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

/** Turns callers away before their message is read: to take one apart can cost a thousand times more than to send it. */
const authorizer: grpc.ServerInterceptor = ({ path }, call) => {
  const refusal = findRefusal(path, peerOf(call));
  // Without work to do an interceptor would still see each message pass.
  if (refusal === undefined) return call as grpc.ServerInterceptingCall;
  return new grpc.ServerInterceptingCall(call, { start: () => call.sendStatus(toStatus(refusal)) });
};

/**
 * What gRPC takes on one connection, by its certificate. A message is in memory, and unpacked, before anybody else can
 * look at it: strangers, and workers that were taken over, get less room to exhaust it. The statuses of ten thousand
 * tasks fit.
 */
const limits: Readonly<Record<Identity['role'] | 'stranger', grpc.ServerOptions>> = {
  stranger: {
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

/** A service's methods by their names. */
interface Service {
  readonly definition: grpc.ServiceDefinition;
  readonly handlers: Readonly<Record<string, Handler>>;
}

/** Starts to serve; rejects when the address is taken. */
export async function serve(options: ServerOptions): Promise<RpcServer> {
  return options.listener === undefined ? serveLocally(options) : serveRemotely(options, options.listener);
}

async function serveLocally(options: ServerOptions): Promise<RpcServer> {
  const server = createServer(servicesOf(options), options);
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync(options.address, grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return { port, stop: (graceMs) => stop([server], undefined, graceMs) };
}

async function serveRemotely(options: ServerOptions, listener: TlsListener): Promise<RpcServer> {
  const services = servicesOf(options);
  const entrances = Object.entries(limits).map(([caller, limit]) => {
    const server = createServer(services, options, { ...limit, interceptors: [authorizer] });
    // The listener has taken TLS off what it hands over.
    return { caller, server, connections: server.createConnectionInjector(grpc.ServerCredentials.createInsecure()) };
  });
  const handlers = services.flatMap((service) => Object.values(service.handlers));
  const direct = handlers.filter(({ method }) => method.direct !== undefined);
  const port = await listener.listen(options.address, (socket) => {
    const raw = socket.authorized ? socket.getPeerCertificate().raw : undefined;
    const peer = raw && identityOf(raw);
    if (socket.alpnProtocol === directProtocol) return answerDirectly(socket, peer, direct, options);
    const unsigned: Buffer | undefined = socket.authorized ? undefined : socket.getPeerCertificate()?.raw;
    const client = unsigned && options.admitClient?.(unsigned);
    if (client !== undefined) return serveClient(socket, client, options);
    entrances.find(({ caller }) => caller === (peer?.role ?? 'stranger'))?.connections.injectConnection(socket);
  });
  const servers = entrances.map(({ server }) => server);
  return { port, stop: (graceMs) => stop(servers, listener, graceMs) };
}

function serveClient(socket: TLSSocket, { services, isValid }: AdmittedClient, options: ServerOptions): void {
  const server = createServer(servicesOf({ ...options, services }), options);
  const validityCheck = setInterval(() => {
    if (isValid()) return;
    clearInterval(validityCheck);
    // The delay lets a client that revokes its own credential receive the response.
    setTimeout(() => socket.destroy(), clientCheckPeriodMs);
  }, clientCheckPeriodMs);
  socket.once('close', () => {
    clearInterval(validityCheck);
    server.forceShutdown();
  });
  server.createConnectionInjector(grpc.ServerCredentials.createInsecure()).injectConnection(socket);
}

function createServer(
  services: readonly Service[],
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
  for (const { definition, handlers } of services) {
    const adapted = Object.entries(handlers).map(([name, { method, handle }]) => [
      name,
      adapt(withProtocolCheck(handle), method, options),
    ]);
    server.addService(definition, Object.fromEntries(adapted));
  }
  return server;
}

function withProtocolCheck(handle: AnyMethod): AnyMethod {
  return (input, context) => {
    const required = Number(context.metadata.get(protocolKey)[0] ?? 1);
    if (required <= protocolVersion) return handle(input, context);
    throw new AppError(
      'unsupported',
      `the client needs protocol version ${required}, but this manager has version ${protocolVersion}; upgrade it`,
    );
  };
}

function servicesOf({ services }: ServerOptions): readonly Service[] {
  return Object.entries(services).map(([service, implementation]) => {
    const definition = serviceDefinition(service as ServiceName);
    const methods = implementation as unknown as Record<string, AnyMethod>;
    const handlers = Object.entries(definition).map(([name, method]): [string, Handler] => {
      const handle = methods[name]?.bind(implementation);
      if (handle === undefined) throw new Error(`${service}.${name} has no handler`);
      return [name, { method, handle }];
    });
    return { definition, handlers: Object.fromEntries(handlers) };
  });
}

async function stop(servers: readonly grpc.Server[], listener?: TlsListener, graceMs = 1000): Promise<void> {
  const { promise: timeIsUp, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(() => {
    for (const server of servers) server.forceShutdown();
    listener?.cutOff();
    // Of a connection that was about to break, grpc-js never tells the end.
    resolve();
  }, graceMs);
  const ends = servers.map((server) => promisify(server.tryShutdown.bind(server))());
  await Promise.all([Promise.race([Promise.all(ends), timeIsUp]), listener?.close()]);
  clearTimeout(timer);
}

function answerDirectly(
  socket: TLSSocket,
  peer: Identity | undefined,
  handlers: readonly Handler[],
  options: ServerOptions,
): void {
  const address = `${socket.remoteAddress}:${socket.remotePort}`;
  const find = (path: string): DirectService => {
    const refusal = findRefusal(path, peer);
    if (refusal !== undefined) throw refusal;
    const found = handlers.find(({ method }) => method.path === path);
    if (found === undefined) throw new AppError('unsupported', `unknown method ${path}`);
    const handle: DirectService['handle'] = async (requests, signal) => {
      try {
        return (await found.handle(requests, { peer, signal, metadata: new grpc.Metadata(), address })) as object;
      } catch (error) {
        tell(path, error, options);
        throw error;
      }
    };
    return { method: found.method, handle };
  };
  serveDirectly(socket, find, peer?.role === 'worker' ? workerMessageBytesMax : messageBytesMax);
}

function tell(path: string, error: unknown, { onError }: ServerOptions): void {
  if (!(error instanceof AppError) || error.code === 'internal')
    onError(path.replace(/^.*\.(\w+)\/(\w+)$/, '$1.$2'), error);
}

function contextOfCall(call: AnyCall, { listener }: ServerOptions): CallContext {
  const abort = new AbortController();
  call.on('cancelled', () => abort.abort(new AppError('cancelled', 'the client disconnected')));
  return {
    peer: listener === undefined ? 'local' : peerOf(call),
    signal: abort.signal,
    metadata: call.metadata,
    address: call.getPeer(),
  };
}

function peerOf(call: Pick<AnyCall, 'getAuthContext'>): Identity | undefined {
  // grpc-js gives the certificate only when TLS has verified it against the root.
  const raw = call.getAuthContext().sslPeerCertificate?.raw;
  return raw === undefined ? undefined : identityOf(raw);
}

function adapt(
  handler: AnyMethod,
  { path, requestStream, responseStream }: Method,
  options: ServerOptions,
): grpc.UntypedHandleCall {
  const failure = (error: unknown): Partial<grpc.StatusObject> => {
    tell(path, error, options);
    return toStatus(error);
  };
  if (!responseStream) {
    const unary = (call: AnyCall, callback: grpc.sendUnaryData<object>): void => {
      const answer = async (): Promise<unknown> =>
        handler(requestStream ? messagesOf(call) : call.request, contextOfCall(call, options));
      answer().then(
        (value) => callback(null, value as object),
        (error: unknown) => callback(failure(error)),
      );
    };
    return unary as grpc.UntypedHandleCall;
  }
  const streaming = (call: AnyCall): void => {
    const context = contextOfCall(call, options);
    const run = async (): Promise<void> => {
      if (requestStream) {
        await handler(duplexOf(call, context.signal), context);
        return;
      }
      for await (const message of handler(call.request, context) as AsyncIterable<object>) {
        if (context.signal.aborted) return;
        await writeTo(call, message, context.signal);
      }
    };
    // The client may vanish at any time; its stream's error is the signal's matter.
    call.on('error', () => undefined);
    run().then(
      () => call.end(),
      (error: unknown) => call.emit('error', failure(error)),
    );
  };
  return streaming as grpc.UntypedHandleCall;
}

function duplexOf(call: AnyCall, signal: AbortSignal): Duplex<unknown, object> {
  const messages = messagesOf(call);
  return { [Symbol.asyncIterator]: () => messages, write: (message) => writeTo(call, message, signal) };
}
