// @ts-nocheck
// Original file: objects.proto


/**
 * Nodes that renew a lease if all of them agree. An empty set renews nothing.
 */
export interface StandbySetInput {
  /**
   * Counts the task's sets, from 1.
   */
  'sequence'?: (number);
  'nodeIds'?: (string)[];
}

/**
 * Nodes that renew a lease if all of them agree. An empty set renews nothing.
 */
export interface StandbySet {
  /**
   * Counts the task's sets, from 1.
   */
  'sequence': (number);
  'nodeIds': (string)[];
}
