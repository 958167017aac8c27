import type { ClientCredential } from '../../proto/gen/tallship/v1/ClientCredential.ts';
import { AppError, type CallContext, type Implementation, type ServiceName } from '../../proto/rpc/index.ts';
import { serviceDefinition } from '../../proto/rpc/protocol.ts';
import type { AdmitClient } from '../../proto/rpc/server.ts';
import { findCredential, isCredentialValid } from '../ca/index.ts';
import type { RaftNode } from '../raft/index.ts';
import type { Store } from '../store/index.ts';
import { readOnlyControl } from './read-only.ts';
import { find } from './resolve.ts';

type Control = Implementation<'Control'>;
type Method = (input: unknown, context: CallContext) => unknown;

export interface ClientAccessOptions {
  readonly control: Control;
  readonly telemetry: Implementation<'Telemetry'>;
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'linearizableRead'>;
}

/**
 * Gives the holders of client credentials the Control and Telemetry services, as far as their role allows. The manager that accepts the
 * connection enforces the role, because the leader may run a version that knows no roles.
 */
export function admitClients({ control, telemetry, store, raft }: ClientAccessOptions): AdmitClient {
  return (certificate) => {
    const credential = findCredential(store.view(), certificate, Date.now());
    if (credential === undefined) return undefined;
    const isValid = (): boolean => isCredentialValid(store.view(), credential, Date.now());
    const authenticate = async (context: CallContext): Promise<CallContext> => {
      // A follower that lags behind must not forward a call with a revoked credential.
      await raft.linearizableRead(context.signal).catch((error: unknown) => {
        throw new AppError('noLeader', 'the managers have no leader at the moment; try again', error);
      });
      if (!isValid()) throw new AppError('unauthenticated', `credential ${credential.name} is revoked or has expired`);
      const clusterId = store.view().cluster()?.id ?? '';
      return { ...context, peer: { role: 'operator', nodeId: credential.name, clusterId } };
    };
    const allowed =
      credential.role === 'admin' ? control : readOnlyControl(control, (node) => find(store.view(), 'NODE', node));
    return {
      isValid,
      services: {
        Control: guard('Control', allowed, credential, authenticate),
        Telemetry: guard('Telemetry', telemetry, credential, authenticate),
      },
    };
  };
}

/** Authenticates every call, and denies the methods that `allowed` lacks. */
function guard<Name extends ServiceName>(
  service: Name,
  allowed: Partial<Implementation<Name>>,
  credential: ClientCredential,
  authenticate: (context: CallContext) => Promise<CallContext>,
): Implementation<Name> {
  const methods = Object.entries(serviceDefinition(service)).map(([name, { requestStream, responseStream }]) => {
    const call: Method = async (input, context) => {
      const method = allowed[name as keyof typeof allowed] as Method | undefined;
      if (method !== undefined) return method.call(allowed, input, await authenticate(context));
      throw new AppError('forbidden', `permission denied: credential ${credential.name} is ${credential.role}`);
    };
    async function* stream(input: unknown, context: CallContext): AsyncGenerator {
      yield* (await call(input, context)) as AsyncIterable<unknown>;
    }
    return [name, responseStream && !requestStream ? stream : call];
  });
  return Object.fromEntries(methods) as Implementation<Name>;
}
