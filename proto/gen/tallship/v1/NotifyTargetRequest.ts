// @ts-nocheck
// Original file: notifications.proto


export interface NotifyTargetRequestInput {
  'name'?: (string);
}

export interface NotifyTargetRequest {
  'name': (string);
}
