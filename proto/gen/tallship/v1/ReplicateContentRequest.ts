// @ts-nocheck
// Original file: dispatcher.proto


export interface ReplicateContentRequestInput {
  'digests'?: (string)[];
  /**
   * Instead of `digests`: the content in use that only this node holds.
   */
  'leavingNodeId'?: (string);
}

export interface ReplicateContentRequest {
  'digests': (string)[];
  /**
   * Instead of `digests`: the content in use that only this node holds.
   */
  'leavingNodeId': (string);
}
