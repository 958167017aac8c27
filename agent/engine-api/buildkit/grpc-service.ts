import type { Metadata, Server, ServerDuplexStream } from '@grpc/grpc-js';
import { toAppError } from '../../../proto/rpc/error.ts';
import { toGrpcHandler } from '../../../proto/rpc/grpc-handler.ts';
import { decode, encode, type Draft, type Message, type MessageName } from './messages.ts';

export interface Caller {
  readonly metadata: Metadata;
  /** Aborts when the client disconnects or cancels. */
  readonly signal: AbortSignal;
}

/** A handler for each of grpc-js's method types that BuildKit uses. */
interface Handlers<In extends MessageName, Out extends MessageName> {
  unary: (request: Message<In>, caller: Caller) => Promise<Draft<Out>> | Draft<Out>;
  serverStream: (request: Message<In>, caller: Caller) => AsyncIterable<Draft<Out>>;
  bidi: (call: ServerDuplexStream<Message<In>, Draft<Out>>, caller: Caller) => Promise<void>;
}

/** A gRPC service whose messages are those of `messages.ts`. */
export class GrpcService {
  readonly #server: Server;
  readonly #name: string;
  readonly #onError: (error: unknown) => void;

  /** `onError` is called for internal errors. */
  constructor(server: Server, name: string, onError: (error: unknown) => void) {
    this.#server = server;
    this.#name = name;
    this.#onError = onError;
  }

  add<Type extends keyof Handlers<In, Out>, In extends MessageName, Out extends MessageName>(
    type: Type,
    method: string,
    [request, response]: readonly [In, Out],
    handler: Handlers<In, Out>[Type],
  ): this {
    const handle = handler as (input: unknown, caller: Caller) => unknown;
    const adapted = toGrpcHandler(
      { requestStream: type === 'bidi', responseStream: type !== 'unary' },
      (call, signal) => handle(type === 'bidi' ? call : call.request, { metadata: call.metadata, signal }),
      (error) => toAppError(error).code === 'internal' && this.#onError(error),
    );
    const serialize = (message: Draft<Out>): Buffer => encode(response, message);
    this.#server.register(`/${this.#name}/${method}`, adapted, serialize, (bytes) => decode(request, bytes), type);
    return this;
  }
}
