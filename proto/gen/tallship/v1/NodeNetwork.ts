// @ts-nocheck
// Original file: objects.proto


/**
 * The node's place in the overlay underlay; written by the allocator.
 */
export interface NodeNetworkInput {
  /**
   * Small number unique in the cluster (1 to 65534): routing mark and last part of the ingress addresses.
   */
  'number'?: (number);
  /**
   * Tunnel end: the address that other hosts send VXLAN to.
   */
  'vtepAddress'?: (string);
  /**
   * Addresses on the ingress device by which published ports are passed on, without prefix length.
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
 * The node's place in the overlay underlay; written by the allocator.
 */
export interface NodeNetwork {
  /**
   * Small number unique in the cluster (1 to 65534): routing mark and last part of the ingress addresses.
   */
  'number': (number);
  /**
   * Tunnel end: the address that other hosts send VXLAN to.
   */
  'vtepAddress': (string);
  /**
   * Addresses on the ingress device by which published ports are passed on, without prefix length.
   */
  'ingressIpv4': (string);
  'ingressIpv6': (string);
  'ingressMac': (string);
  /**
   * ClusterSpec.data_path_port, written by the dispatcher together with `vtep_address`.
   */
  'vtepPort': (number);
}
