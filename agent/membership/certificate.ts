import { createHash, sign, X509Certificate } from 'node:crypto';
import type { Availability } from '../../proto/gen/tallship/v1/Availability.ts';
import type { IssueRequestInput } from '../../proto/gen/tallship/v1/IssueRequest.ts';
import { createSigningRequest, renewAtMs } from '../../proto/rpc/certificates.ts';
import { AppError, connect, toAppError, type Credentials } from '../../proto/rpc/index.ts';

const timeoutMs = 10_000;
const probeTimeoutMs = 4000;

/**
 * The first certificate of a joining node. The token holds the digest of the cluster's root certificate, so nobody in between can
 * pass for a manager. Throws `invalid` for a malformed token, `unauthenticated` for a wrong one.
 */
export async function requestCertificate(
  address: string,
  token: string,
  availability: Availability,
): Promise<Credentials> {
  const root = await fetchRoot(address, digestOfToken(token));
  const { key, signingRequest } = await createSigningRequest();
  const certificate = await issue(address, root, { signingRequest, token, availability });
  return { key, certificate, root };
}

/** A new key and certificate for a node that has one: its role is what the cluster says now. */
export async function renewCertificate(address: string, present: Credentials): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  const proof = sign('sha256', Buffer.from(signingRequest), present.key);
  const request = { signingRequest, previousCertificate: present.certificate, proof };
  const certificate = await issue(address, present.root, request);
  return { key, certificate, root: present.root };
}

/** Also true for a certificate that is not valid yet, which a manager issued while its clock was ahead. */
export function isRenewalDue(certificate: string, nowMs: number): boolean {
  return nowMs >= renewAtMs(certificate) || nowMs < Date.parse(new X509Certificate(certificate).validFrom);
}

/** Looks only at the token's public part. */
export function isTokenOfCluster(token: string, root: string): boolean {
  return token.startsWith(`TSTKN-1-${digestOfRoot(root)}-`);
}

/** The first address that serves this root certificate. This does not authenticate the manager; later calls do. */
export async function findManagerOfCluster(addresses: readonly string[], root: string): Promise<string> {
  let failure = new AppError('invalid', 'no manager address was given');
  const probe = async (address: string): Promise<string> => {
    try {
      if (digestOfRoot(await getRoot(address, probeTimeoutMs)) === digestOfRoot(root)) return address;
      failure = new AppError('failedPrecondition', `the manager at ${address} belongs to another cluster`);
    } catch (error) {
      failure = new AppError('unavailable', `manager ${address} is unreachable: ${toAppError(error).message}`, error);
    }
    throw failure;
  };
  return Promise.any(addresses.map(probe)).catch(() => Promise.reject(failure));
}

/** Probes in parallel, so that unreachable managers cost one timeout together. */
export async function reachableManagers(addresses: readonly string[]): Promise<string[]> {
  const results = await Promise.allSettled(addresses.map((address) => getRoot(address, probeTimeoutMs)));
  return addresses.filter((_, index) => results[index]?.status === 'fulfilled');
}

function digestOfRoot(certificate: string): string {
  return createHash('sha256').update(new X509Certificate(certificate).raw).digest('hex');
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

async function fetchRoot(address: string, digest: string): Promise<string> {
  // The digest covers only the first certificate, but TLS would trust any that follow it.
  const root = new X509Certificate(await getRoot(address, timeoutMs)).toString().trimEnd();
  if (digestOfRoot(root) === digest) return root;
  throw new AppError('unauthenticated', `the join token does not match the cluster of the manager at ${address}`);
}

async function getRoot(address: string, limitMs: number): Promise<string> {
  const client = connect('CertificateAuthority', { address, root: null });
  try {
    const { certificate } = await client.getRoot({}, { timeoutMs: limitMs });
    return certificate;
  } finally {
    client.close();
  }
}

async function issue(address: string, root: string, request: IssueRequestInput): Promise<string> {
  const client = connect('CertificateAuthority', address.startsWith('unix:/') ? { address } : { address, root });
  try {
    const answer = await client.issue(request, { timeoutMs });
    return answer.certificate;
  } finally {
    client.close();
  }
}
