import type { CallContext, Implementation, ServiceName } from '../../proto/rpc/index.ts';
import { serviceDefinition } from '../../proto/rpc/protocol.ts';

/** A method of any kind: `input` is a request or a stream. */
type AnyMethod = (input: unknown, context: CallContext) => unknown;

/** Runs in place of the method `name`, which `next` calls. */
type Interceptor = (call: { name: string; input: unknown; context: CallContext }, next: AnyMethod) => Promise<unknown>;

/** Sends every call of a service through `interceptor`, so that a new method cannot miss it. */
export function intercept<Name extends ServiceName>(
  service: Name,
  methods: Partial<Implementation<Name>>,
  interceptor: Interceptor,
): Implementation<Name> {
  const entries = Object.entries(serviceDefinition(service)).map(([name, { requestStream, responseStream }]) => {
    const call: AnyMethod = (input, context) =>
      interceptor({ name, input, context }, Reflect.get(methods, name) as AnyMethod);
    // A refusal must end the stream, not escape from the handler.
    async function* stream(input: unknown, context: CallContext): AsyncGenerator {
      yield* (await call(input, context)) as AsyncIterable<unknown>;
    }
    return [name, responseStream && !requestStream ? stream : call];
  });
  return Object.fromEntries(entries) as Implementation<Name>;
}

/** Passes an intercepted call on to a client, whose methods start with a lowercase letter. */
export function callByName(client: object, name: string, input: unknown): unknown {
  return Reflect.get(client, name.charAt(0).toLowerCase() + name.slice(1))(input);
}
