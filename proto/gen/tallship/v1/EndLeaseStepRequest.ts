// @ts-nocheck
// Original file: node-steps.proto


export interface EndLeaseStepRequestInput {
  'taskId'?: (string);
}

export interface EndLeaseStepRequest {
  'taskId': (string);
}
