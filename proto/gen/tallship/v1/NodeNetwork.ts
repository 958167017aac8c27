// @ts-nocheck
// Original file: objects.proto


/**
 * The node's underlay and ingress addresses; written by the allocator.
 */
export interface NodeNetworkInput {
  /**
   * Small number unique in the cluster (1 to 65534): routing mark and last part of the ingress addresses.
   */
  'number'?: (number);
  /**
   * VTEP: the address that other hosts send VXLAN to.
   */
  'vtepAddress'?: (string);
  /**
   * Addresses of the ingress device that forwards published ports, without prefix length.
   */
  'ingressIpv4'?: (string);
  'ingressIpv6'?: (string);
  'ingressMac'?: (string);
  /**
   * ClusterSpec.data_path_port, written by the dispatcher together with `vtep_address`.
   */
  'vtepPort'?: (number);
}

/**
 * The node's underlay and ingress addresses; written by the allocator.
 */
export interface NodeNetwork {
  /**
   * Small number unique in the cluster (1 to 65534): routing mark and last part of the ingress addresses.
   */
  'number': (number);
  /**
   * VTEP: the address that other hosts send VXLAN to.
   */
  'vtepAddress': (string);
  /**
   * Addresses of the ingress device that forwards published ports, without prefix length.
   */
  'ingressIpv4': (string);
  'ingressIpv6': (string);
  'ingressMac': (string);
  /**
   * ClusterSpec.data_path_port, written by the dispatcher together with `vtep_address`.
   */
  'vtepPort': (number);
}
