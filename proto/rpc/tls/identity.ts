import { constants, hash, X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import { trustAnchorsOf } from './trust-anchors.ts';

/** Who is at the other end of a connection, as its certificate says: CN = node id, OU = role, O = cluster id. */
export interface Identity {
  readonly nodeId: string;
  readonly role: 'worker' | 'manager' | 'operator';
  readonly clusterId: string;
}

/**
 * The DNS name that every manager's certificate carries. Clients verify this name instead of an address, so that a manager may change its
 * address.
 */
export const serverName = 'tallship-manager';

const roles = ['worker', 'manager', 'operator'] as const;

/** The TLS credentials of one end of a connection, in PEM format: its own certificate and key, and the cluster's root CA. */
export interface Credentials {
  readonly certificate: string;
  readonly key: string;
  readonly root: string;
}

/** The `node:tls` options for a client or server with these credentials. */
export function secureContextOf({ certificate, key, root }: Credentials): SecureContextOptions {
  // Disable TLS session tickets. A peer that resumes a session shows no certificate, so a certificate that has since expired would be
  // accepted forever.
  const secureOptions = constants.SSL_OP_NO_TICKET;
  return { cert: certificate, key, ca: trustAnchorsOf(root), minVersion: 'TLSv1.3', secureOptions };
}

function subjectPart(certificate: X509Certificate, name: string): string {
  const line = certificate.subject.split('\n').find((part) => part.startsWith(`${name}=`));
  return line?.slice(name.length + 1) ?? '';
}

/** A cache of identities by certificate hash. Parsing is slow, and a connection's certificate is checked again for every call. */
const parsed = new Map<string, Identity | undefined>();
const parsedMax = 4096;

/** The identity in a peer's certificate, which TLS must already have verified. Undefined if the certificate names no role. */
export function identityOf(raw: Uint8Array): Identity | undefined {
  const key = hash('sha256', raw);
  if (parsed.size === parsedMax) parsed.clear();
  if (!parsed.has(key)) parsed.set(key, parseIdentity(new X509Certificate(raw)));
  return parsed.get(key);
}

function parseIdentity(certificate: X509Certificate): Identity | undefined {
  const role = roles.find((name) => name === subjectPart(certificate, 'OU'));
  const nodeId = subjectPart(certificate, 'CN');
  if (role === undefined || nodeId === '') return undefined;
  return { nodeId, role, clusterId: subjectPart(certificate, 'O') };
}
