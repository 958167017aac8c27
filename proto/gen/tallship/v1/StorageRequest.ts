// @ts-nocheck
// Original file: volumes.proto

import type { CopyMarksInput as _tallship_v1_CopyMarksInput, CopyMarks as _tallship_v1_CopyMarks } from '../../tallship/v1/CopyMarks.ts';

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
  /**
   * The marks that the inventory does not show yet.
   */
  'marks'?: (_tallship_v1_CopyMarksInput);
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
  /**
   * The marks that the inventory does not show yet.
   */
  'marks'?: (_tallship_v1_CopyMarks);
}
