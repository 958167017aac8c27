// @ts-nocheck
// Original file: retention.proto


export interface RemoteVolumeInput {
  'name'?: (string);
  'hostnames'?: (string)[];
  /**
   * The caller's copy is stale.
   */
  'isStale'?: (boolean);
  /**
   * Its services expect a separate copy on each node.
   */
  'isPerNode'?: (boolean);
}

export interface RemoteVolume {
  'name': (string);
  'hostnames': (string)[];
  /**
   * The caller's copy is stale.
   */
  'isStale': (boolean);
  /**
   * Its services expect a separate copy on each node.
   */
  'isPerNode': (boolean);
}
