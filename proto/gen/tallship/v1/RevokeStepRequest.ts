// @ts-nocheck
// Original file: node-steps.proto


export interface RevokeStepRequestInput {
  /**
   * The node whose leases are no longer renewed.
   */
  'ownerId'?: (string);
}

export interface RevokeStepRequest {
  /**
   * The node whose leases are no longer renewed.
   */
  'ownerId': (string);
}
