// @ts-nocheck
// Original file: volumes.proto


export interface MergeVolumeRequestInput {
  'source'?: (string);
  /**
   * Hostname or id. Default: the owner.
   */
  'node'?: (string);
  /**
   * From the response to an earlier request. A request without it changes nothing.
   */
  'token'?: (string);
}

export interface MergeVolumeRequest {
  'source': (string);
  /**
   * Hostname or id. Default: the owner.
   */
  'node': (string);
  /**
   * From the response to an earlier request. A request without it changes nothing.
   */
  'token': (string);
}
