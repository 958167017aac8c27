// @ts-nocheck
// Original file: volumes.proto


export interface VolumeCopyRequestInput {
  'source'?: (string);
  /**
   * Hostname or id.
   */
  'node'?: (string);
}

export interface VolumeCopyRequest {
  'source': (string);
  /**
   * Hostname or id.
   */
  'node': (string);
}
