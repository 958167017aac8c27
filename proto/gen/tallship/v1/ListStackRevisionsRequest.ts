// @ts-nocheck
// Original file: stacks.proto


export interface ListStackRevisionsRequestInput {
  'stack'?: (string);
}

export interface ListStackRevisionsRequest {
  'stack': (string);
}
