// @ts-nocheck
// Original file: floating-ip.proto


export interface RemoveFloatingIpRequestInput {
  'address'?: (string);
}

export interface RemoveFloatingIpRequest {
  'address': (string);
}
