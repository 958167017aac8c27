// @ts-nocheck
// Original file: dispatcher.proto

import type { NodeNetworkInput as _tallship_v1_NodeNetworkInput, NodeNetwork as _tallship_v1_NodeNetwork } from '../../tallship/v1/NodeNetwork.ts';
import type { NodeEncryptionInput as _tallship_v1_NodeEncryptionInput, NodeEncryption as _tallship_v1_NodeEncryption } from '../../tallship/v1/NodeEncryption.ts';

export interface NodeAddressInput {
  'nodeId'?: (string);
  'hostname'?: (string);
  'network'?: (_tallship_v1_NodeNetworkInput);
  /**
   * The IP addresses of the host's interfaces, as in NodeDescription.addresses.
   */
  'addresses'?: (string)[];
  /**
   * True while the managers count the node as down. Its containers may still run and be reachable.
   */
  'down'?: (boolean);
  /**
   * True if the node takes detours around its dead links and forwards those of others, from ClusterSpec.data_path_detours.
   */
  'detours'?: (boolean);
  /**
   * As in NodeDescription.data_path_mtu. The agents derive the overlay networks' MTU from those of all nodes.
   */
  'dataPathMtu'?: (number);
  /**
   * The node's WireGuard key and the cluster's encryption settings. Managers of format version 1 do not send this.
   */
  'encryption'?: (_tallship_v1_NodeEncryptionInput);
}

export interface NodeAddress {
  'nodeId': (string);
  'hostname': (string);
  'network': (_tallship_v1_NodeNetwork);
  /**
   * The IP addresses of the host's interfaces, as in NodeDescription.addresses.
   */
  'addresses': (string)[];
  /**
   * True while the managers count the node as down. Its containers may still run and be reachable.
   */
  'down'?: (boolean);
  /**
   * True if the node takes detours around its dead links and forwards those of others, from ClusterSpec.data_path_detours.
   */
  'detours'?: (boolean);
  /**
   * As in NodeDescription.data_path_mtu. The agents derive the overlay networks' MTU from those of all nodes.
   */
  'dataPathMtu'?: (number);
  /**
   * The node's WireGuard key and the cluster's encryption settings. Managers of format version 1 do not send this.
   */
  'encryption'?: (_tallship_v1_NodeEncryption);
}
