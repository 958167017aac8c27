// @ts-nocheck
// Original file: volumes.proto

import type { StorageEntryInput as _tallship_v1_StorageEntryInput, StorageEntry as _tallship_v1_StorageEntry } from '../../tallship/v1/StorageEntry.ts';

/**
 * The data that a node holds, as its agent reports it.
 */
export interface StorageInventoryInput {
  'entries'?: (_tallship_v1_StorageEntryInput)[];
  /**
   * `<service id>.<slot>` of every slot that has anonymous volumes on this node.
   */
  'anonymousSlots'?: (string)[];
  /**
   * Ids that this host had before it left and rejoined.
   */
  'formerNodeIds'?: (string)[];
  /**
   * Tells a version 2 manager that the agent takes part in volume moves.
   */
  'canMove'?: (boolean);
  /**
   * Where the agent keeps writable copies of project files.
   */
  'projectsDirectory'?: (string);
  /**
   * The names of the copies that the node keeps for checkpoints. They are not volumes, so `entries` does not list them.
   */
  'checkpoints'?: (string)[];
  /**
   * Those of `checkpoints` that no running or failed deploy needs, as the leader has told the agent since it started. The node deletes
   * the others last, and only at the minimum of free space.
   */
  'unguardedCheckpoints'?: (string)[];
}

/**
 * The data that a node holds, as its agent reports it.
 */
export interface StorageInventory {
  'entries': (_tallship_v1_StorageEntry)[];
  /**
   * `<service id>.<slot>` of every slot that has anonymous volumes on this node.
   */
  'anonymousSlots': (string)[];
  /**
   * Ids that this host had before it left and rejoined.
   */
  'formerNodeIds': (string)[];
  /**
   * Tells a version 2 manager that the agent takes part in volume moves.
   */
  'canMove': (boolean);
  /**
   * Where the agent keeps writable copies of project files.
   */
  'projectsDirectory': (string);
  /**
   * The names of the copies that the node keeps for checkpoints. They are not volumes, so `entries` does not list them.
   */
  'checkpoints': (string)[];
  /**
   * Those of `checkpoints` that no running or failed deploy needs, as the leader has told the agent since it started. The node deletes
   * the others last, and only at the minimum of free space.
   */
  'unguardedCheckpoints': (string)[];
}
