// @ts-nocheck
// Original file: notifications.proto


export interface TestNotifyTargetResponseInput {
  /**
   * Empty if the target accepted the request.
   */
  'error'?: (string);
}

export interface TestNotifyTargetResponse {
  /**
   * Empty if the target accepted the request.
   */
  'error': (string);
}
