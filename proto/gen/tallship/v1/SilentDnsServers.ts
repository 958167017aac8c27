// @ts-nocheck
// Original file: telemetry.proto


/**
 * The upstream DNS servers of some containers, if their lookups have failed and none of the servers answers the agent's test.
 */
export interface SilentDnsServersInput {
  'addresses'?: (string)[];
  /**
   * The names of the services whose lookups have failed recently.
   */
  'services'?: (string)[];
}

/**
 * The upstream DNS servers of some containers, if their lookups have failed and none of the servers answers the agent's test.
 */
export interface SilentDnsServers {
  'addresses': (string)[];
  /**
   * The names of the services whose lookups have failed recently.
   */
  'services': (string)[];
}
