import { createHash, randomBytes, timingSafeEqual, X509Certificate } from 'node:crypto';
import type { NodeRole } from '../../proto/gen/tallship/v1/NodeRole.ts';
import type { Cluster } from '../../proto/model/index.ts';

const secretCharacters = 25;

/** A new join token: the root's digest, with which a joining node authenticates the cluster, and a secret of 125 random bits. */
export function createToken(rootCertificate: string): string {
  const digest = createHash('sha256').update(new X509Certificate(rootCertificate).raw).digest('hex');
  const secret = (BigInt(`0x${randomBytes(16).toString('hex')}`) >> 3n).toString(36).padStart(secretCharacters, '0');
  return `TSTKN-1-${digest}-${secret}`;
}

/** The role that a token grants, or undefined if it is invalid. Compares in constant time. */
export function roleOfToken(cluster: Cluster, token: string): NodeRole | undefined {
  const isWorker = isSame(cluster.workerToken, token);
  const isManager = isSame(cluster.managerToken, token);
  if (isManager) return 'MANAGER';
  return isWorker ? 'WORKER' : undefined;
}

function isSame(known: string, given: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(known), digest(given)) && known !== '';
}
