import { suggest } from './remedy.ts';

/** The kind of the problem that a host lists in place of all others while it cannot reach a leader. */
export const quorumLostKind = 'quorum-lost';

/**
 * What to do about a lost quorum. It does not suggest `cluster recover`: hosts that do not answer may only be cut off, and a recovery would
 * then create a second cluster.
 */
export const quorumAdvice = {
  text: 'Start the managers or repair the network, or else see "The quorum is lost" in the manual',
  remedy: suggest('doctor'),
} as const;

/**
 * What the entry about a lost quorum says of a host. The entry names every manager that is silent, so the other managers answer. It names a
 * worker only with evidence, so the result for any other worker is undefined.
 */
export function contactOf(
  { nodeIds }: { readonly nodeIds: readonly string[] },
  { id, isManager }: { readonly id: string; readonly isManager: boolean },
): 'answering' | 'no contact' | undefined {
  if (nodeIds.includes(id)) return 'no contact';
  return isManager ? 'answering' : undefined;
}
