/** The kind of the problem that a host lists in place of all others while it cannot reach a leader. */
export const quorumLostKind = 'quorum-lost';

/**
 * What to do about a lost quorum. It does not suggest `cluster recover`: hosts that do not answer may only be cut off, and a recovery would
 * then create a second cluster.
 */
export const quorumAdvice = {
  text: 'Start the managers or repair the network, and the cluster resumes by itself. If they are gone for good, follow "The quorum is lost" in the manual',
  command: 'tsctl doctor',
} as const;
