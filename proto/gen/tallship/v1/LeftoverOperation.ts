// @ts-nocheck
// Original file: volumes.proto


/**
 * Clients show the leftovers of one operation as one.
 */
export interface LeftoverOperationInput {
  /**
   * The start of KeptOperation.id.
   */
  'id'?: (string);
  /**
   * The state that the leftovers have kept, for display, such as `before the rollback to revision 4`.
   */
  'description'?: (string);
  /**
   * The stack that the operation has changed, if it was a deployment.
   */
  'stack'?: (string);
  /**
   * The data that this leftover is a copy of, for display.
   */
  'subject'?: (string);
}

/**
 * Clients show the leftovers of one operation as one.
 */
export interface LeftoverOperation {
  /**
   * The start of KeptOperation.id.
   */
  'id': (string);
  /**
   * The state that the leftovers have kept, for display, such as `before the rollback to revision 4`.
   */
  'description': (string);
  /**
   * The stack that the operation has changed, if it was a deployment.
   */
  'stack'?: (string);
  /**
   * The data that this leftover is a copy of, for display.
   */
  'subject': (string);
}
