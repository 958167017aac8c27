// @ts-nocheck
// Original file: node-steps.proto


export interface RevokeStepRequestInput {
  /**
   * The node whose leases are no longer renewed.
   */
  'ownerId'?: (string);
  /**
   * Set if the step runs on the owner itself: the task whose lease ends at once.
   */
  'taskId'?: (string);
}

export interface RevokeStepRequest {
  /**
   * The node whose leases are no longer renewed.
   */
  'ownerId': (string);
  /**
   * Set if the step runs on the owner itself: the task whose lease ends at once.
   */
  'taskId'?: (string);
}
