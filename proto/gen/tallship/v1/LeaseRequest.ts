// @ts-nocheck
// Original file: dispatcher.proto


export interface LeaseRequestInput {
  'taskId'?: (string);
}

export interface LeaseRequest {
  'taskId': (string);
}
