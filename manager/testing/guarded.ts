import assert from 'node:assert/strict';
import type { ClientCredentialInput } from '../../proto/gen/tallship/v1/ClientCredential.ts';
import type { Implementations } from '../../proto/rpc/index.ts';
import { callingAs } from '../api/rights/clients.ts';
import { guardServices } from '../api/rights/interceptor.ts';
import type { RaftStatus } from '../raft/index.ts';
import type { Store } from '../store/index.ts';

/** The services as the leader serves them. */
export function guarded<Services extends Implementations>(services: Services, store: Store): Services {
  const raft = { status: () => ({}) as RaftStatus, linearizableRead: async () => undefined };
  const leader = { isLeading: true, to: (): never => assert.fail('the leader forwards nothing') };
  return guardServices(services, { store, raft, leader }) as Services;
}

/** Stores a credential, and returns the services as its holder gets them from the leader. */
export async function asHolder<Services extends Implementations>(
  services: Services,
  store: Store,
  given: ClientCredentialInput,
): Promise<Services> {
  const { name = given.role ?? '' } = given;
  const details = { name, fingerprint: name, expiresAtMs: Number.MAX_SAFE_INTEGER, ...given };
  await store.update((tx) => tx.put('CREDENTIAL', { id: name, details }));
  const credential = store.view().get('CREDENTIAL', name)?.details ?? assert.fail();
  return callingAs(credential, guarded(services, store), store) as Services;
}
