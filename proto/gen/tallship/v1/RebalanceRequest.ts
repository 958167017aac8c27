// @ts-nocheck
// Original file: control.proto


export interface RebalanceRequestInput {
  /**
   * Ids or names; none: all services.
   */
  'services'?: (string)[];
  /**
   * Report the moves without making them.
   */
  'dryRun'?: (boolean);
}

export interface RebalanceRequest {
  /**
   * Ids or names; none: all services.
   */
  'services': (string)[];
  /**
   * Report the moves without making them.
   */
  'dryRun': (boolean);
}
