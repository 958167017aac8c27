// @ts-nocheck
// Original file: volumes.proto


export interface SlotMountInput {
  'serviceId'?: (string);
  'slot'?: (number);
  'target'?: (string);
}

export interface SlotMount {
  'serviceId': (string);
  'slot': (number);
  'target': (string);
}
