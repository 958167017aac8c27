// @ts-nocheck
// Original file: ingress-state.proto


export interface ProxySettingsInput {
  /**
   * CIDRs whose X-Forwarded-For or PROXY header is believed.
   */
  'trustedBalancers'?: (string)[];
  /**
   * Connections from trusted balancers start with a PROXY protocol header.
   */
  'proxyProtocol'?: (boolean);
}

export interface ProxySettings {
  /**
   * CIDRs whose X-Forwarded-For or PROXY header is believed.
   */
  'trustedBalancers': (string)[];
  /**
   * Connections from trusted balancers start with a PROXY protocol header.
   */
  'proxyProtocol': (boolean);
}
