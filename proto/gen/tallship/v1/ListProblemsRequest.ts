// @ts-nocheck
// Original file: notifications.proto


export interface ListProblemsRequestInput {
  /**
   * Only the problems of this stack, of its services, domains and volumes, and of the nodes that run its tasks.
   */
  'stack'?: (string);
}

export interface ListProblemsRequest {
  /**
   * Only the problems of this stack, of its services, domains and volumes, and of the nodes that run its tasks.
   */
  'stack': (string);
}
