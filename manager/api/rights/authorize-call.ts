/** Keeps a call authorized for as long as it runs. A call may wait for a lock, for a node or for its client, while the cluster changes. */
import type { ClientCredential } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import { isNarrowed, isScoped } from '../../../proto/model/rights/rights.ts';
import { AppError, type Duplex } from '../../../proto/rpc/index.ts';
import { isCredentialValid } from '../../ca/index.ts';
import type { Store, View } from '../../store/index.ts';
import type { Call } from './intercept.ts';
import { denied, type Check } from './rule.ts';
import { writeChecks } from './write-checks.ts';

/** The credential as `view` has it. Throws `unauthenticated` if it is revoked or has expired. */
export function currentCredential(view: View, credential: ClientCredential): ClientCredential {
  const stored = view.get('CREDENTIAL', credential.name)?.details;
  if (stored !== undefined && isCredentialValid(view, credential, Date.now())) return stored;
  throw new AppError('unauthenticated', `credential ${credential.name} is revoked or has expired`);
}

/**
 * Runs a credential's call. Each transaction of the call is authorized on the state that it sees, with the credential as it is stored
 * there. Each message of a stream passes only while the credential has all the rights with which the stream began.
 */
export function authorizeCall(
  call: Call,
  credential: ClientCredential,
  store: Store,
  run: (input: unknown) => unknown,
): unknown {
  const { service, name, method, input } = call;
  const requireRights = (): void => requireSameRights(store.view(), credential);
  const check: Check<unknown> | undefined = Reflect.get(writeChecks[service] ?? {}, name);
  const request = (isScoped(credential) && check?.(store.view(), credential, input)) || input;
  if (method.requestStream) return run(checkedDuplex(request as Duplex<unknown, unknown>, requireRights));
  if (method.responseStream) return checkedStream(run(request) as AsyncIterable<unknown>, requireRights);
  const authorizeWrite = (view: View): void => {
    const current = currentCredential(view, credential);
    if (!isScoped(current)) return;
    if (check === undefined) throw denied(current, `cannot change anything with ${name}`);
    check(view, current, request);
  };
  return store.withPrecondition(authorizeWrite, () => run(request));
}

/** Throws if the credential has lost a right. The error for a narrowed scope is `unavailable`, so that a client opens its stream again. */
function requireSameRights(view: View, credential: ClientCredential): void {
  const { scope } = currentCredential(view, credential);
  if (scope !== undefined && (credential.scope === undefined || isNarrowed(credential.scope, scope)))
    throw new AppError('unavailable', `the rights of credential ${credential.name} were reduced; repeat the command`);
}

async function* checkedStream<Message>(stream: AsyncIterable<Message>, check: () => void): AsyncGenerator<Message> {
  for await (const message of stream) {
    check();
    yield message;
  }
}

function checkedDuplex<Request, Response>(
  stream: Duplex<Request, Response>,
  check: () => void,
): Duplex<Request, Response> {
  return {
    async write(message) {
      check();
      await stream.write(message);
    },
    [Symbol.asyncIterator]: () => checkedStream(stream, check),
  };
}
