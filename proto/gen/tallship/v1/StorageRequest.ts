// @ts-nocheck
// Original file: volumes.proto


/**
 * What the leader asks of a node's agent.
 */
export interface StorageRequestInput {
  /**
   * Host paths to include in the inventory.
   */
  'probePaths'?: (string)[];
  /**
   * Removed services whose anonymous volumes can be deleted.
   */
  'removedServiceIds'?: (string)[];
}

/**
 * What the leader asks of a node's agent.
 */
export interface StorageRequest {
  /**
   * Host paths to include in the inventory.
   */
  'probePaths': (string)[];
  /**
   * Removed services whose anonymous volumes can be deleted.
   */
  'removedServiceIds': (string)[];
}
