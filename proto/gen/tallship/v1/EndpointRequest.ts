// @ts-nocheck
// Original file: dispatcher.proto


export interface EndpointRequestInput {
  /**
   * The node's ID, a dot, and a random suffix.
   */
  'id'?: (string);
  'networkId'?: (string);
  'containerName'?: (string);
  'aliases'?: (string)[];
  /**
   * Fixed by the user, or already in use by the container. The allocator chooses those that are empty.
   */
  'ipv4'?: (string);
  'ipv6'?: (string);
  'mac'?: (string);
}

export interface EndpointRequest {
  /**
   * The node's ID, a dot, and a random suffix.
   */
  'id': (string);
  'networkId': (string);
  'containerName': (string);
  'aliases': (string)[];
  /**
   * Fixed by the user, or already in use by the container. The allocator chooses those that are empty.
   */
  'ipv4': (string);
  'ipv6': (string);
  'mac': (string);
}
