// @ts-nocheck
// Original file: floating-ip.proto


export interface MoveFloatingIpRequestInput {
  'address'?: (string);
  /**
   * A hostname, an ID or an ID prefix.
   */
  'node'?: (string);
}

export interface MoveFloatingIpRequest {
  'address': (string);
  /**
   * A hostname, an ID or an ID prefix.
   */
  'node': (string);
}
