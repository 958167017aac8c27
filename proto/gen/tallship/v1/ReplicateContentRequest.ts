// @ts-nocheck
// Original file: dispatcher.proto


export interface ReplicateContentRequestInput {
  'digests'?: (string)[];
}

export interface ReplicateContentRequest {
  'digests': (string)[];
}
