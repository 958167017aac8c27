// @ts-nocheck
// Original file: policy.proto

import type { PolicyPeerKindInput as _tallship_v1_PolicyPeerKindInput, PolicyPeerKind as _tallship_v1_PolicyPeerKind } from '../../tallship/v1/PolicyPeerKind.ts';

export interface PolicyRuleInput {
  'kind'?: (_tallship_v1_PolicyPeerKindInput);
  /**
   * The service's full name, such as `shop_web`, or the subnet in CIDR notation.
   */
  'peer'?: (string);
  /**
   * `tcp`, `udp`, `sctp`, or `icmp` for both ICMP and ICMPv6. Empty for every protocol.
   */
  'protocol'?: (string);
  /**
   * The destination ports, as the container sees them. Both are 0 for `icmp` and for every protocol.
   */
  'firstPort'?: (number);
  'lastPort'?: (number);
}

export interface PolicyRule {
  'kind': (_tallship_v1_PolicyPeerKind);
  /**
   * The service's full name, such as `shop_web`, or the subnet in CIDR notation.
   */
  'peer': (string);
  /**
   * `tcp`, `udp`, `sctp`, or `icmp` for both ICMP and ICMPv6. Empty for every protocol.
   */
  'protocol': (string);
  /**
   * The destination ports, as the container sees them. Both are 0 for `icmp` and for every protocol.
   */
  'firstPort': (number);
  'lastPort': (number);
}
