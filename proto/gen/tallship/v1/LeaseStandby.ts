// @ts-nocheck
// Original file: dispatcher.proto


export interface LeaseStandbyInput {
  'nodeId'?: (string);
  'address'?: (string);
}

export interface LeaseStandby {
  'nodeId': (string);
  'address': (string);
}
