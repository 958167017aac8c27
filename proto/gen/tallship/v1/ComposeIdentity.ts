// @ts-nocheck
// Original file: dispatcher.proto


export interface ComposeIdentityInput {
  /**
   * The name that Compose would give the service's only container; empty if the service has several replicas.
   */
  'containerName'?: (string);
  /**
   * The service has only one container while all its tasks are on one node.
   */
  'global'?: (boolean);
  /**
   * From `ipv4_address` and `ipv6_address`; empty for none.
   */
  'staticIpv4'?: (string);
  'staticIpv6'?: (string);
}

export interface ComposeIdentity {
  /**
   * The name that Compose would give the service's only container; empty if the service has several replicas.
   */
  'containerName': (string);
  /**
   * The service has only one container while all its tasks are on one node.
   */
  'global': (boolean);
  /**
   * From `ipv4_address` and `ipv6_address`; empty for none.
   */
  'staticIpv4': (string);
  'staticIpv6': (string);
}
