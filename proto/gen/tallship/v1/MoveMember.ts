// @ts-nocheck
// Original file: volumes.proto


export interface MoveMemberInput {
  'serviceId'?: (string);
  'serviceName'?: (string);
  'slot'?: (number);
}

export interface MoveMember {
  'serviceId': (string);
  'serviceName': (string);
  'slot': (number);
}
