import { createHash, sign, X509Certificate } from 'node:crypto';
import type { Availability } from '../../proto/gen/tallship/v1/Availability.ts';
import type { IssueRequestInput } from '../../proto/gen/tallship/v1/IssueRequest.ts';
import { createSigningRequest } from '../../proto/rpc/certificates.ts';
import { AppError, connect, type Credentials } from '../../proto/rpc/index.ts';

const timeoutMs = 10_000;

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
  const client = connect('CertificateAuthority', { address, root: null });
  try {
    const { certificate } = await client.getRoot({}, { timeoutMs });
    const found = createHash('sha256').update(new X509Certificate(certificate).raw).digest('hex');
    if (found !== digest) {
      throw new AppError('unauthenticated', `the join token does not match the cluster of the manager at ${address}`);
    }
    return certificate;
  } finally {
    client.close();
  }
}

async function issue(address: string, root: string, request: IssueRequestInput): Promise<string> {
  const client = connect('CertificateAuthority', { address, root });
  try {
    const answer = await client.issue(request, { timeoutMs });
    return answer.certificate;
  } finally {
    client.close();
  }
}
