// @ts-nocheck
// Original file: retention.proto


export interface RetainedVolumeInput {
  'name'?: (string);
  /**
   * For the user, such as `service shop_db uses it`.
   */
  'reason'?: (string);
  /**
   * A move left this copy behind. It may be pruned if the node's own record agrees.
   */
  'isSuperseded'?: (boolean);
}

export interface RetainedVolume {
  'name': (string);
  /**
   * For the user, such as `service shop_db uses it`.
   */
  'reason': (string);
  /**
   * A move left this copy behind. It may be pruned if the node's own record agrees.
   */
  'isSuperseded': (boolean);
}
