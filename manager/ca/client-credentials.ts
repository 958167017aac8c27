import { createHash, X509Certificate } from 'node:crypto';
import type { ClientCredential } from '../../proto/gen/tallship/v1/ClientCredential.ts';
import type { CreateCredentialRequest } from '../../proto/gen/tallship/v1/CreateCredentialRequest.ts';
import type { CredentialScope } from '../../proto/gen/tallship/v1/CredentialScope.ts';
import type { UpdateCredentialRequest } from '../../proto/gen/tallship/v1/UpdateCredentialRequest.ts';
import { isEqual } from '../../proto/model/index.ts';
import { credentialRoles, isScoped } from '../../proto/model/rights/rights.ts';
import { problemsOfScope } from '../../proto/model/rights/validate-scope.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { clusterVersion, type Store, type Transaction, type View } from '../store/index.ts';

// A client's certificate is self-signed, and valid only while its fingerprint is stored. The root never signs it,
// so everything that trusts the root rejects it: Raft, the dispatcher, certificate renewal, NATS and older managers.

const lifetimeDaysMax = 3650;

export function listCredentials(view: View): ClientCredential[] {
  return view.list('CREDENTIAL').map(({ details }) => details);
}

/** Finds the unexpired credential that has this DER-encoded certificate. */
export function findCredential(view: View, certificate: Uint8Array, nowMs: number): ClientCredential | undefined {
  const found = view.lookup('CREDENTIAL', 'fingerprint', fingerprintOf(certificate));
  return found.find(({ details }) => nowMs < details.expiresAtMs)?.details;
}

/** Whether a credential is still valid. Returns false once it has expired, or has been revoked or replaced. */
export function isCredentialValid(view: View, credential: ClientCredential, nowMs: number): boolean {
  const stored = view.get('CREDENTIAL', credential.name)?.details;
  return (
    stored?.fingerprint === credential.fingerprint && stored.role === credential.role && nowMs < stored.expiresAtMs
  );
}

/** Stores a client credential. The call is idempotent, and the name of an expired credential may be reused. */
export async function createCredential(
  store: Store,
  request: CreateCredentialRequest,
  actor: string,
): Promise<ClientCredential> {
  const { name, role, lifetimeMs, scope } = request;
  const fingerprint = fingerprintOf(validate(request).raw);
  await store.update((tx) => {
    const { nowMs } = tx;
    // Reject a scoped credential until all managers are upgraded, because an older manager would ignore the scope.
    if (scope !== undefined && clusterVersion(tx.view) < 4)
      throw new AppError(
        'unsupported',
        'the managers are too old to limit a credential to stacks; upgrade all of them',
      );
    const active = listCredentials(tx.view).filter(({ expiresAtMs }) => nowMs < expiresAtMs);
    const other = active.find((one) => one.name === name || one.fingerprint === fingerprint);
    if (other?.name === name && other.fingerprint === fingerprint && other.role === role && isEqual(other.scope, scope))
      return;
    if (other !== undefined) {
      throw new AppError('alreadyExists', `credential ${other.name} already exists; revoke it or choose another name`);
    }
    const times = { createdAtMs: nowMs, expiresAtMs: nowMs + lifetimeMs };
    tx.put('CREDENTIAL', {
      id: name,
      details: { name, role, fingerprint, createdBy: actor, ...times, ...(scope && { scope }) },
    });
    recordDelegation(tx, request);
  }, actor);
  return requireCredential(store.view(), name);
}

/** Adds entries to a credential's scope and removes others. The call is idempotent. */
export async function updateCredential(
  store: Store,
  { name, add, remove }: UpdateCredentialRequest,
  actor: string,
): Promise<ClientCredential> {
  await store.update((tx) => {
    // An older manager would keep using the scope that the credential had when its holder connected.
    if (clusterVersion(tx.view) < 5)
      throw new AppError('unsupported', 'the managers are too old to update a credential; upgrade all of them');
    const stored = requireCredential(tx.view, name);
    if (!isScoped(stored))
      throw new AppError('failedPrecondition', `credential ${name} is not limited to stacks, so it has no grants`);
    if (stored.expiresAtMs <= tx.nowMs)
      throw new AppError('failedPrecondition', `credential ${name} has expired; create a new one`);
    const entriesOf = (field: keyof CredentialScope): string[] => {
      const both = add[field].find((entry) => remove[field].includes(entry));
      if (both !== undefined) throw new AppError('invalid', `${both} cannot be both added and removed`);
      return [...new Set([...stored.scope[field], ...add[field]])].filter((entry) => !remove[field].includes(entry));
    };
    const scope = { stacks: entriesOf('stacks'), domains: entriesOf('domains'), grants: entriesOf('grants') };
    if (scope.stacks.length === 0)
      throw new AppError('invalid', `credential ${name} would have no stack; revoke it instead`);
    const problems = problemsOfScope(scope);
    if (problems.length > 0) throw new AppError('invalid', problems.join('\n'));
    if (isEqual(scope, stored.scope)) return;
    const details = { ...stored, scope };
    tx.patch('CREDENTIAL', name, { details });
    recordDelegation(tx, details);
  }, actor);
  return requireCredential(store.view(), name);
}

/** Records in the cluster that a deployer has had access to these stacks. The record outlasts the credential. */
function recordDelegation(tx: Transaction, { role, scope }: Pick<ClientCredential, 'role' | 'scope'>): void {
  const cluster = tx.view.cluster();
  if (role !== 'deployer' || scope === undefined || cluster === undefined) return;
  const stacks = [...new Set([...(cluster.delegated?.stacks ?? []), ...scope.stacks])];
  tx.patch('CLUSTER', cluster.id, { delegated: { stacks, domains: [], grants: [] } });
}

export async function revokeCredential(store: Store, name: string, actor: string): Promise<ClientCredential> {
  const credential = requireCredential(store.view(), name);
  await store.update((tx) => tx.remove('CREDENTIAL', name), actor);
  return credential;
}

function requireCredential(view: View, name: string): ClientCredential {
  const credential = view.get('CREDENTIAL', name)?.details;
  if (credential === undefined) throw new AppError('notFound', `credential ${name} does not exist`);
  return credential;
}

function validate({ name, role, lifetimeMs, certificate, scope }: CreateCredentialRequest): X509Certificate {
  if (!/^[a-z\d][\w.@-]{0,63}$/i.test(name)) {
    throw new AppError(
      'invalid',
      `invalid credential name ${JSON.stringify(name)}: use up to 64 letters, digits and _.@-, starting with a letter or digit`,
    );
  }
  if (!credentialRoles.some((known) => known === role))
    throw new AppError('invalid', 'the role must be deployer, admin or read-only');
  if (role === 'admin' && scope !== undefined) throw new AppError('invalid', 'an admin cannot be limited to stacks');
  if ((role === 'deployer' || scope !== undefined) && !scope?.stacks.length)
    throw new AppError('invalid', `name the stacks of this ${role} credential with --stack`);
  const problems = scope === undefined ? [] : problemsOfScope(scope);
  if (problems.length > 0) throw new AppError('invalid', problems.join('\n'));
  if (lifetimeMs < 1000 || lifetimeMs > lifetimeDaysMax * 24 * 3600_000) {
    throw new AppError('invalid', `a credential's lifetime must be between 1s and ${lifetimeDaysMax}d`);
  }
  try {
    const parsed = new X509Certificate(certificate);
    if (parsed.verify(parsed.publicKey)) return parsed;
  } catch (error) {
    throw new AppError('invalid', 'cannot parse the client certificate', error);
  }
  throw new AppError('invalid', 'the client certificate must be self-signed');
}

function fingerprintOf(certificate: Uint8Array): string {
  return createHash('sha256').update(certificate).digest('hex');
}
