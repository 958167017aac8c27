import { hash, scryptSync } from 'node:crypto';

const digestLength = 10;
/** The digests of secrets by their SHA-256 hash. scrypt is slow by design, and one command may load a project several times. */
const computed = new Map<string, string>();
const computedMax = 1024;

/**
 * The digest of a secret's or config's content. It becomes part of the object's name, so secrets use scrypt to resist brute-force guessing.
 */
export function digestOf(data: Uint8Array, kind: 'secret' | 'config'): string {
  const key = hash('sha256', data);
  if (kind === 'config') return key.slice(0, digestLength);
  if (computed.size === computedMax) computed.clear();
  const digest = computed.get(key) ?? scryptSync(data, 'tallship secret', 16).toString('hex').slice(0, digestLength);
  computed.set(key, digest);
  return digest;
}
