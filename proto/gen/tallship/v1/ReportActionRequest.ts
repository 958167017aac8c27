// @ts-nocheck
// Original file: audit.proto


export interface ReportActionRequestInput {
  'action'?: (string);
  /**
   * The name, ID or ID prefix of the container that the action concerns, if any.
   */
  'container'?: (string);
}

export interface ReportActionRequest {
  'action': (string);
  /**
   * The name, ID or ID prefix of the container that the action concerns, if any.
   */
  'container': (string);
}
