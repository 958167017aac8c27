// @ts-nocheck
// Original file: deployments.proto


/**
 * The revisions to which a stack could return when its deployment failed. 0 stands for none.
 */
export interface WayBackInput {
  /**
   * For a rollback that leaves the data as it is. After a failed rollback, it is that rollback's own target.
   */
  'revision'?: (number);
  /**
   * For a rollback that restores the revision's checkpoint, after a failure that may have changed data.
   */
  'checkpointRevision'?: (number);
}

/**
 * The revisions to which a stack could return when its deployment failed. 0 stands for none.
 */
export interface WayBack {
  /**
   * For a rollback that leaves the data as it is. After a failed rollback, it is that rollback's own target.
   */
  'revision': (number);
  /**
   * For a rollback that restores the revision's checkpoint, after a failure that may have changed data.
   */
  'checkpointRevision': (number);
}
