import { sign, X509Certificate } from 'node:crypto';
import type { Availability } from '../../proto/gen/tallship/v1/Availability.ts';
import type { IssueRequestInput } from '../../proto/gen/tallship/v1/IssueRequest.ts';
import type { SeenHistory } from '../../proto/gen/tallship/v1/SeenHistory.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { createSigningRequest, renewAtMs } from '../../proto/rpc/tls/certificates.ts';
import { fetchRoot } from '../../proto/rpc/tls/fetch-root.ts';
import { AppError, connect, identityOf, toAppError, type Credentials } from '../../proto/rpc/index.ts';
import { applyTrustUpdates, isIssuedBy, splitRoots, trustDigest } from '../../proto/rpc/tls/trust.ts';
import type { JoinRequest } from './pending-join.ts';

interface NodeCredentials extends Credentials {
  /**
   * The node's previous private keys, newest first. A node that misses a root rotation needs the key that it last reported, which may not
   * be its current one.
   */
  readonly earlierKeys?: readonly string[];
}

const earlierKeysMax = 3;
const timeoutMs = 10_000;
/** The timeouts for joining. They are long, because a slow manager may be admitting several nodes at once. */
const joinTimeoutMs = { root: 20_000, issue: 60_000 };
const probeTimeoutMs = 4000;

/**
 * Requests the first certificate of a joining node. The token holds the digest of the cluster's root certificate, so a man in the middle
 * cannot pose as a manager. Throws `invalid` for a malformed token, and `unauthenticated` for a wrong one. `managerRefusal` is why this
 * host cannot be a manager; it is sent along because only the managers know a token's role, and they fail with it before they record the
 * node.
 */
export async function requestCertificate(
  address: string,
  token: string,
  availability: Availability,
  prepare: () => Promise<JoinRequest> = createSigningRequest,
  managerRefusal?: AppError,
): Promise<Credentials> {
  const root = await rootsOfToken(address, token);
  const { key, signingRequest } = await prepare();
  const request = {
    signingRequest,
    token,
    availability,
    formatVersion,
    ...(managerRefusal && { managerRefusal: managerRefusal.message }),
  };
  const certificate = await issue(address, root, request, joinTimeoutMs.issue).catch(explainDates);
  // Older managers ignore `managerRefusal` and issue the certificate, so throw the refusal here.
  if (managerRefusal !== undefined && isManagerCertificate(certificate)) throw managerRefusal;
  return { key, certificate, root };
}

/** Rethrows an error, and names the clocks as its cause if TLS rejected the dates of the manager's certificate. */
function explainDates(error: unknown): never {
  const { code, message } = toAppError(error);
  const state = /certificate (is not yet valid|has expired)/.exec(message)?.[1];
  if (state === undefined) throw error;
  throw new AppError(
    code,
    `the manager's certificate ${state} at this host's time; correct this host's clock or the manager's clock, and try again in a minute`,
    error,
  );
}

/** A new key and certificate with the node's current role, and the cluster's current roots. */
export async function renewCertificate(
  address: string,
  present: NodeCredentials,
  seen?: SeenHistory,
): Promise<NodeCredentials> {
  const { roots: root } = await probeRoots(address, present.root, timeoutMs);
  const { key, signingRequest } = await createSigningRequest();
  const prove = (held: string): Buffer => sign('sha256', Buffer.from(signingRequest), held);
  const { certificate: previousCertificate, earlierKeys = [] } = present;
  const proofs = { proof: prove(present.key), earlierProofs: earlierKeys.map(prove) };
  const certificate = await issue(address, root, {
    signingRequest,
    previousCertificate,
    ...proofs,
    ...(seen && { seen }),
  });
  if (!isIssuedBy(certificate, root)) throw new AppError('unavailable', 'it signs with a root that is not trusted');
  // Drop the earlier keys after a demotion, because a worker stores its keys unencrypted and their manager certificates are still valid.
  if (isManagerCertificate(previousCertificate) && !isManagerCertificate(certificate))
    return { key, certificate, root };
  return { key, certificate, root, earlierKeys: [present.key, ...earlierKeys].slice(0, earlierKeysMax) };
}

export function isManagerCertificate(pem: string): boolean {
  return identityOf(new X509Certificate(pem).raw)?.role === 'manager';
}

/** Asks the managers for valid updates to the trusted roots. Returns the first manager that has any, and the updated roots. */
export async function findNewerRoots(
  addresses: readonly string[],
  trusted: string,
): Promise<{ address: string; roots: string } | undefined> {
  const probes = addresses.map(async (address) => {
    const { roots } = await probeRoots(address, trusted);
    if (roots === trusted) throw new AppError('notFound', 'no trust update');
    return { address, roots };
  });
  return Promise.any(probes).catch(() => undefined);
}

/**
 * Whether the certificate should be renewed. That includes a certificate that is not valid yet, because a manager issued it while its clock
 * was ahead.
 */
export function isRenewalDue(certificate: string, nowMs: number): boolean {
  return nowMs >= renewAtMs(certificate) || nowMs < Date.parse(new X509Certificate(certificate).validFrom);
}

/** Whether a join token belongs to the cluster with these roots. Only the token's root digest is checked, not its secret. */
export function isTokenOfCluster(token: string, root: string): boolean {
  return splitRoots(root).some((one) => token.startsWith(`TSTKN-1-${trustDigest(one)}-`));
}

/** The first address that serves this root or a successor. This does not authenticate the manager; later calls do. */
export async function findManagerOfCluster(addresses: readonly string[], root: string): Promise<string> {
  let failure = new AppError('invalid', 'no manager address was given');
  const probe = async (address: string): Promise<string> => {
    try {
      const { served, roots } = await probeRoots(address, root);
      if (splitRoots(roots).map(trustDigest).includes(trustDigest(served))) return address;
      failure = new AppError('failedPrecondition', `the manager at ${address} belongs to another cluster`);
    } catch (error) {
      failure = new AppError('unavailable', `manager ${address} is unreachable: ${toAppError(error).message}`, error);
    }
    throw failure;
  };
  return Promise.any(addresses.map(probe)).catch(() => Promise.reject(failure));
}

/** Returns the managers that answer. They are probed in parallel, so that all unreachable ones together cost one timeout. */
export async function reachableManagers(addresses: readonly string[]): Promise<string[]> {
  const results = await Promise.allSettled(
    addresses.map((address) => fetchRoot(address, '', { timeoutMs: probeTimeoutMs })),
  );
  return addresses.filter((_, index) => results[index]?.status === 'fulfilled');
}

function digestOfToken(token: string): string {
  const digest = /^TSTKN-1-([0-9a-f]{64})-[0-9a-z]+$/.exec(token)?.[1];
  if (digest === undefined) {
    throw new AppError(
      'invalid',
      'the join token is malformed; run `tsctl cluster token worker` on a manager to get a valid one',
    );
  }
  return digest;
}

async function rootsOfToken(address: string, token: string): Promise<string> {
  const digest = digestOfToken(token);
  const { certificate, updates } = await fetchRoot(address, digest, { timeoutMs: joinTimeoutMs.root });
  // Re-encode the certificate, so that only what the digest covers is trusted. TLS would also accept other kinds of PEM blocks in the
  // response.
  const root = new X509Certificate(certificate).toString().trimEnd();
  if (trustDigest(root) === digest) return applyTrustUpdates(root, updates);
  throw new AppError(
    'unauthenticated',
    updates.length > 0
      ? 'the join token predates a root CA rotation; run `tsctl cluster token` on a manager to get the current one'
      : `the join token does not match the cluster of the manager at ${address}`,
  );
}

/**
 * Fetches a manager's root certificate. `served` is that certificate, unverified; `roots` are the trusted roots after the manager's valid
 * updates.
 */
async function probeRoots(
  address: string,
  trusted: string,
  limitMs = probeTimeoutMs,
): Promise<{ served: string; roots: string }> {
  const { certificate, updates } = await fetchRoot(address, trustDigest(trusted), { timeoutMs: limitMs });
  return { served: certificate, roots: applyTrustUpdates(trusted, updates) };
}

async function issue(address: string, root: string, request: IssueRequestInput, limitMs = timeoutMs): Promise<string> {
  const client = connect('CertificateAuthority', address.startsWith('unix:/') ? { address } : { address, root });
  try {
    const answer = await client.issue(request, { timeoutMs: limitMs });
    return answer.certificate;
  } finally {
    client.close();
  }
}
