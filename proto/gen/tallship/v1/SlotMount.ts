// @ts-nocheck
// Original file: volumes.proto


export interface SlotMountInput {
  'serviceId'?: (string);
  'slot'?: (number);
  'target'?: (string);
  /**
   * Set if the slot's last container mounted nothing at the target: the exact image of that container. Only nodes know an image's `VOLUME` paths.
   */
  'unmountedByImage'?: (string);
}

export interface SlotMount {
  'serviceId': (string);
  'slot': (number);
  'target': (string);
  /**
   * Set if the slot's last container mounted nothing at the target: the exact image of that container. Only nodes know an image's `VOLUME` paths.
   */
  'unmountedByImage'?: (string);
}
