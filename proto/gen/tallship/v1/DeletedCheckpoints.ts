// @ts-nocheck
// Original file: checkpoints.proto


export interface DeletedCheckpointsInput {
  /**
   * The revisions that were running when the checkpoints were taken.
   */
  'revisions'?: (number)[];
  /**
   * The data of which they had copies, for display.
   */
  'subjects'?: (string)[];
  /**
   * The revisions whose rollback would have restored some of those copies.
   */
  'affectedRevisions'?: (number)[];
}

export interface DeletedCheckpoints {
  /**
   * The revisions that were running when the checkpoints were taken.
   */
  'revisions': (number)[];
  /**
   * The data of which they had copies, for display.
   */
  'subjects': (string)[];
  /**
   * The revisions whose rollback would have restored some of those copies.
   */
  'affectedRevisions': (number)[];
}
