// @ts-nocheck
// Original file: deployments.proto


export interface WatchDeploymentRequestInput {
  'stack'?: (string);
  /**
   * 0: the newest.
   */
  'number'?: (number);
}

export interface WatchDeploymentRequest {
  'stack': (string);
  /**
   * 0: the newest.
   */
  'number': (number);
}
