// @ts-nocheck
// Original file: dispatcher.proto

import type { NodeNetworkInput as _tallship_v1_NodeNetworkInput, NodeNetwork as _tallship_v1_NodeNetwork } from '../../tallship/v1/NodeNetwork.ts';

export interface NodeAddressInput {
  'nodeId'?: (string);
  'hostname'?: (string);
  'network'?: (_tallship_v1_NodeNetworkInput);
  /**
   * As in the node's description.
   */
  'addresses'?: (string)[];
}

export interface NodeAddress {
  'nodeId': (string);
  'hostname': (string);
  'network': (_tallship_v1_NodeNetwork);
  /**
   * As in the node's description.
   */
  'addresses': (string)[];
}
