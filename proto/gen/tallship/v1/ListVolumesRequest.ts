// @ts-nocheck
// Original file: volumes.proto


export interface ListVolumesRequestInput {
  /**
   * Also list the nodes that have anonymous volumes of these services.
   */
  'serviceIds'?: (string)[];
}

export interface ListVolumesRequest {
  /**
   * Also list the nodes that have anonymous volumes of these services.
   */
  'serviceIds': (string)[];
}
