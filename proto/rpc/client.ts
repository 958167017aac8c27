import type { Readable } from 'node:stream';
import * as grpc from '@grpc/grpc-js';
import type { ServiceTypes } from '../gen/index.ts';
import { protocolKey, protocolVersion } from '../model/cluster/format-version.ts';
import { actorHeader } from './rights/actor.ts';
import { callDirectly, responseOf, type DirectCall, type DirectTarget } from './direct/direct-client.ts';
import { DirectPool } from './direct/direct-pool.ts';
import { AppError } from './error.ts';
import { flowWindowBytes, sshKeepaliveTimeoutMs } from './flow-window.ts';
import { serverName, type Credentials } from './tls/identity.ts';
import { messagesOf, type Messages } from './messages.ts';
import {
  messageBytesMax,
  serviceDefinition,
  type Decoded,
  type Encodable,
  type Method,
  type RpcType,
  type ServiceName,
} from './protocol.ts';
import { fromServiceError, warningKey } from './status.ts';
import { writeTo } from './write-stream.ts';
import { trustAnchorsOf } from './tls/trust-anchors.ts';

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** The call's time limit. Streaming direct calls (`direct/direct.ts`) ignore it. */
  readonly timeoutMs?: number;
  readonly metadata?: Readonly<Record<string, string>>;
  /** Receives the warning that the server may send with the response to a unary call. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** A request stream; `end` half-closes it. */
export interface Sink<Request> {
  /** Sends one message, and waits while there is backpressure. */
  write(message: Request): Promise<void>;
  end(): void;
}

export interface ClientDuplex<Request, Response> extends Sink<Request>, AsyncIterable<Response> {
  cancel(): void;
}

type Callback<Response> = grpc.requestCallback<Response>;

/** The client method signature for each kind of RPC. Every failure is an `AppError`. */
interface Callers<Request, Response> {
  unary: (request: Request, options?: CallOptions) => Promise<Response>;
  serverStream: (request: Request, options?: CallOptions) => AsyncIterable<Response>;
  clientStream: (options?: CallOptions) => Sink<Request> & { readonly answer: Promise<Response>; cancel(): void };
  duplex: (options?: CallOptions) => ClientDuplex<Request, Response>;
}

type CallerOf<Rpc> = Rpc extends RpcType
  ? Callers<Encodable<Rpc['request']>, Decoded<Rpc['response']>>[Rpc['kind']]
  : never;

/** A remote service. Method names are the proto's, in lower camel case. */
export type Client<Name extends ServiceName> = {
  readonly [Rpc in keyof ServiceTypes[Name] as Uncapitalize<Rpc & string>]: CallerOf<ServiceTypes[Name][Rpc]>;
} & { close(): void };

export interface ConnectOptions {
  /** The server's address, as `host:port` or `unix:/path`. */
  readonly address: string;
  /**
   * The client's certificate and key for mutual TLS. Without these and without `root`, the connection is plain text, as on a unix socket.
   */
  readonly credentials?: Credentials;
  /** For a client without a certificate: the root (PEM) that verifies the server, or null if that is not known yet. */
  readonly root?: string | null;
  /** Returns the name of whoever is making the current call. The server records it in events. */
  readonly actor?: () => string;
  /**
   * Whether to make direct calls, which bypass grpc-js and HTTP/2 (`direct/direct.ts`), for the methods that allow them. A server that is
   * too old responds with `unsupported`.
   */
  readonly isDirect?: boolean;
  /** True if the socket at `address` leads to the server through SSH. */
  readonly isOverSsh?: boolean;
  /** The default for the calls' own option. */
  readonly onWarning?: CallOptions['onWarning'];
}

function channelCredentials({ credentials, root }: ConnectOptions): grpc.ChannelCredentials {
  if (credentials !== undefined) {
    const { certificate, key } = credentials;
    return grpc.credentials.createSsl(
      Buffer.from(trustAnchorsOf(credentials.root)),
      Buffer.from(key),
      Buffer.from(certificate),
    );
  }
  if (root === undefined) return grpc.credentials.createInsecure();
  if (root === null) return grpc.credentials.createSsl(null, null, null, { rejectUnauthorized: false });
  return grpc.credentials.createSsl(Buffer.from(trustAnchorsOf(root)));
}

/** Creates a client for a gRPC service. It connects on the first call, and reconnects after a failure. */
export function connect<Name extends ServiceName>(service: Name, options: ConnectOptions): Client<Name> {
  let client: grpc.Client | undefined;
  const closed = new AbortController();
  // Create the grpc-js client on first use, because that takes milliseconds and direct calls do not need it.
  const open = (): grpc.Client => {
    client ??= createClient(options);
    if (closed.signal.aborted) client.close();
    return client;
  };
  const methods = Object.entries(serviceDefinition(service)).map(([name, method]) => {
    const plain = name.slice(0, 1).toLowerCase() + name.slice(1);
    const isDirect = method.direct === 'always' || (method.direct === 'optional' && options.isDirect === true);
    return [
      plain,
      isDirect ? directCallerOf(method, options, closed.signal) : callerOf(open, method, options),
    ] as const;
  });
  const close = (): void => {
    closed.abort(new AppError('cancelled', 'the client is closed'));
    client?.close();
  };
  return { ...Object.fromEntries(methods), close } as unknown as Client<Name>;
}

function createClient(options: ConnectOptions): grpc.Client {
  const secure = options.credentials !== undefined || options.root !== undefined;
  return new grpc.Client(options.address, channelCredentials(options), {
    ...(secure ? { 'grpc.ssl_target_name_override': serverName, 'grpc.default_authority': serverName } : {}),
    'grpc.max_receive_message_length': messageBytesMax,
    'grpc.max_send_message_length': messageBytesMax,
    'grpc-node.flow_control_window': flowWindowBytes,
    'grpc.keepalive_time_ms': 10_000,
    'grpc.keepalive_timeout_ms': options.isOverSsh === true ? sshKeepaliveTimeoutMs : 5000,
    'grpc.initial_reconnect_backoff_ms': 100,
    'grpc.max_reconnect_backoff_ms': 2000,
    'grpc.use_local_subchannel_pool': 1,
    // Cluster traffic never goes through a proxy, but grpc-js would use the one in `https_proxy`.
    'grpc.enable_http_proxy': 0,
  });
}

type Call = { cancel(): void };

function directCallerOf(method: Method, { address, credentials, actor }: ConnectOptions, closed: AbortSignal) {
  const targetOf = ({ signal, metadata }: CallOptions = {}): DirectTarget => {
    closed.throwIfAborted();
    if (credentials === undefined && !address.startsWith('unix:'))
      throw new AppError('unauthenticated', `${method.path} requires a certificate`);
    return { address, credentials, signal, metadata: { ...actorHeader(actor?.() ?? ''), ...metadata } };
  };
  if (method.requestStream) {
    return (options?: CallOptions): DirectCall & { readonly answer?: Promise<object> } => {
      const call = callDirectly(method, targetOf(options));
      if (method.responseStream) return call;
      const answer = responseOf(call);
      // Avoid an unhandled rejection if the response is never awaited.
      answer.catch(() => undefined);
      return { ...call, answer };
    };
  }
  if (method.responseStream) {
    return (request: object, options?: CallOptions): DirectCall => {
      const call = callDirectly(method, targetOf(options));
      // Ignore a failed write here, because reading the responses reports why the call has failed.
      call.write(request).catch(() => undefined);
      return call;
    };
  }
  const pool = new DirectPool(method);
  closed.addEventListener('abort', () => pool.close());
  return async (request: object, options?: CallOptions) => pool.call(request, targetOf(options), options?.timeoutMs);
}

function callerOf(
  client: () => grpc.Client,
  method: Method,
  { actor, onWarning }: ConnectOptions,
): (...args: never[]) => unknown {
  const prepare = (options?: CallOptions): ReturnType<typeof prepareCall> => prepareCall(actor?.() ?? '', options);
  const { path, requestSerialize: encode, responseDeserialize: decode } = method;
  if (method.requestStream && method.responseStream) {
    return (options?: CallOptions) => {
      const { metadata, settings } = prepare(options);
      return duplexOf(client().makeBidiStreamRequest(path, encode, decode, metadata, settings), options?.signal);
    };
  }
  if (method.responseStream) {
    return (request: object, options?: CallOptions) => {
      const { metadata, settings } = prepare(options);
      const call = client().makeServerStreamRequest(path, encode, decode, request, metadata, settings);
      cancelWith(call, options?.signal);
      return responsesOf(call, options?.signal);
    };
  }
  if (method.requestStream) {
    return (options?: CallOptions) => {
      const { metadata, settings } = prepare(options);
      const { callback, answer } = pendingResponse(options?.signal);
      const call = client().makeClientStreamRequest(path, encode, decode, metadata, settings, callback);
      // Avoid an unhandled rejection if the response is never awaited.
      answer.catch(() => undefined);
      return { ...sinkOf(call, cancelWith(call, options?.signal)), answer, cancel: () => call.cancel() };
    };
  }
  return (request: object, options?: CallOptions) => {
    const { metadata, settings } = prepare(options);
    const { callback, answer } = pendingResponse(options?.signal);
    const call = client().makeUnaryRequest(path, encode, decode, request, metadata, settings, callback);
    call.on('metadata', (headers) => {
      for (const text of headers.get(warningKey)) (options?.onWarning ?? onWarning)?.(text.toString());
    });
    cancelWith(call, options?.signal);
    return answer;
  };
}

function prepareCall(
  actor: string,
  options: CallOptions = {},
): { metadata: grpc.Metadata; settings: grpc.CallOptions } {
  const metadata = new grpc.Metadata();
  for (const [key, value] of Object.entries({ ...actorHeader(actor), ...options.metadata })) metadata.set(key, value);
  if (metadata.get(protocolKey).length === 0) metadata.set(protocolKey, String(protocolVersion));
  const settings = options.timeoutMs === undefined ? {} : { deadline: Date.now() + options.timeoutMs };
  return { metadata, settings };
}

/** Prefers the abort reason to gRPC's generic cancellation error. */
function errorOf(error: grpc.ServiceError, signal: AbortSignal | undefined): AppError {
  const reason: unknown = signal?.reason;
  return reason instanceof AppError ? reason : fromServiceError(error);
}

function pendingResponse(signal: AbortSignal | undefined): { callback: Callback<object>; answer: Promise<object> } {
  const { promise, resolve, reject } = Promise.withResolvers<object>();
  const callback: Callback<object> = (error, value) => {
    if (error !== null) reject(errorOf(error, signal));
    else if (value === undefined) reject(new AppError('internal', 'empty response'));
    else resolve(value);
  };
  return { callback, answer: promise };
}

/**
 * Returns a signal that aborts when the caller's signal does or when the call ends, so that writers do not block on a closed stream. Its
 * reason is the call's own error, because a writer may learn of a refusal before the reader does.
 */
function cancelWith(call: Call & Partial<NodeJS.EventEmitter>, signal?: AbortSignal): AbortSignal {
  const ended = new AbortController();
  const cancel = (): void => call.cancel();
  signal?.addEventListener('abort', cancel, { once: true });
  if (signal?.aborted) cancel();
  call.on?.('status', (status: grpc.StatusObject) => {
    signal?.removeEventListener('abort', cancel);
    const closed = new AppError('unavailable', 'the stream is closed');
    const isOk = status.code === grpc.status.OK;
    ended.abort(isOk ? closed : errorOf(Object.assign(new Error(closed.message), status), signal));
  });
  return ended.signal;
}

function responsesOf(call: Readable & Call, signal: AbortSignal | undefined): Messages {
  const toError = (error: Error): Error => ('details' in error ? errorOf(error as grpc.ServiceError, signal) : error);
  return messagesOf(call, { toError, onLeave: () => call.cancel() });
}

type Writable = Parameters<typeof writeTo<object>>[0] & {
  end(): void;
  on(event: 'error', listener: () => void): unknown;
};

function sinkOf(call: Writable, ended: AbortSignal): Sink<object> {
  // Ignore the error event here, because whoever reads the responses gets the error. Without a reader, an unhandled error event would crash
  // the process.
  call.on('error', () => undefined);
  return { write: (message) => writeTo(call, message, ended), end: () => call.end() };
}

function duplexOf(call: grpc.ClientDuplexStream<object, object>, signal?: AbortSignal): ClientDuplex<object, object> {
  const ended = cancelWith(call, signal);
  const messages = responsesOf(call, signal);
  return { ...sinkOf(call, ended), cancel: () => call.cancel(), [Symbol.asyncIterator]: () => messages };
}
