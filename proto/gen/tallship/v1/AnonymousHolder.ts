// @ts-nocheck
// Original file: volumes.proto


export interface AnonymousHolderInput {
  'serviceId'?: (string);
  'nodeId'?: (string);
  'hostname'?: (string);
}

export interface AnonymousHolder {
  'serviceId': (string);
  'nodeId': (string);
  'hostname': (string);
}
