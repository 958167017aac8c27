// @ts-nocheck
// Original file: rehearsal.proto


/**
 * What the leader asks a node before it accepts a change. It travels through a tunnel, and the answer is not stored.
 */
export interface HostProbeInput {
  /**
   * The ports whose listeners are wanted.
   */
  'ports'?: (number)[];
}

/**
 * What the leader asks a node before it accepts a change. It travels through a tunnel, and the answer is not stored.
 */
export interface HostProbe {
  /**
   * The ports whose listeners are wanted.
   */
  'ports': (number)[];
}
