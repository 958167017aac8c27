// @ts-nocheck
// Original file: ingress-state.proto

import type { ProxyPoolInput as _tallship_v1_ProxyPoolInput, ProxyPool as _tallship_v1_ProxyPool } from '../../tallship/v1/ProxyPool.ts';

export interface ProxySettingsInput {
  /**
   * The subnets (CIDR) of load balancers whose X-Forwarded-For or PROXY protocol header is trusted.
   */
  'trustedBalancers'?: (string)[];
  /**
   * Connections from trusted balancers start with a PROXY protocol header.
   */
  'proxyProtocol'?: (boolean);
  /**
   * Absent if no proxy could take over from another.
   */
  'pool'?: (_tallship_v1_ProxyPoolInput);
}

export interface ProxySettings {
  /**
   * The subnets (CIDR) of load balancers whose X-Forwarded-For or PROXY protocol header is trusted.
   */
  'trustedBalancers': (string)[];
  /**
   * Connections from trusted balancers start with a PROXY protocol header.
   */
  'proxyProtocol': (boolean);
  /**
   * Absent if no proxy could take over from another.
   */
  'pool'?: (_tallship_v1_ProxyPool);
}
