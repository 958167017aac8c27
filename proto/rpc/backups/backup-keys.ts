/** The keys that derive from the recovery key, and which node gets which. */
import { hkdfSync, randomBytes } from 'node:crypto';
import type { Repository, RepositoryKeys } from '../../model/backups/backups.ts';
import type { Node } from '../../model/index.ts';

/**
 * Derives a key from the recovery key. The `restic` key opens the repository, and the `state` key encrypts the cluster's state and the
 * manifests. The result is the text that `openssl kdf` prints, without colons.
 */
export function deriveKey(recoveryKey: string, purpose: 'restic' | 'state'): string {
  return Buffer.from(hkdfSync('sha256', recoveryKey, '', purpose, 32))
    .toString('hex')
    .toUpperCase();
}

export function newRecoveryKey(): string {
  return `TSKEY-1-${randomBytes(24).toString('hex')}`;
}

/**
 * Checks that a recovery key has the generated format. Derivation does not stretch the key, so a worker could guess a key that a person
 * chose.
 */
export function problemOfKey(text: string): string | undefined {
  if (/^TSKEY-1-[\da-f]{48}$/.test(text)) return undefined;
  return 'a recovery key is TSKEY-1- and 48 hexadecimal digits, as `tsctl backup key` prints it';
}

/**
 * The repository keys to send to a node. The recovery key itself never leaves the managers' store. Only managers get the state key, which
 * tells them nothing new, because their store has the recovery key.
 */
export function keysFor(
  node: Pick<Node, 'manager'> | undefined,
  { target, recoveryKey, asOfMs }: Repository,
): RepositoryKeys {
  const password = deriveKey(recoveryKey, 'restic');
  return {
    target,
    password,
    ...(asOfMs !== undefined && { asOfMs }),
    ...(node?.manager && { stateKey: deriveKey(recoveryKey, 'state') }),
  };
}
