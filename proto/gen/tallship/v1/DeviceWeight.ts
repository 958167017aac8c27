// @ts-nocheck
// Original file: specs.proto


export interface DeviceWeightInput {
  'path'?: (string);
  'weight'?: (number);
}

export interface DeviceWeight {
  'path': (string);
  'weight': (number);
}
