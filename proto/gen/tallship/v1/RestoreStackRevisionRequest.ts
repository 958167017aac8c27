// @ts-nocheck
// Original file: stacks.proto


export interface RestoreStackRevisionRequestInput {
  'stack'?: (string);
  'revision'?: (number);
}

export interface RestoreStackRevisionRequest {
  'stack': (string);
  'revision': (number);
}
