// @ts-nocheck
// Original file: dispatcher.proto

import type { NetworkPolicyInput as _tallship_v1_NetworkPolicyInput, NetworkPolicy as _tallship_v1_NetworkPolicy } from '../../tallship/v1/NetworkPolicy.ts';

export interface NetworkEndpointInput {
  'id'?: (string);
  'ipv4'?: (string);
  'ipv6'?: (string);
  'mac'?: (string);
  'nodeId'?: (string);
  'serviceId'?: (string);
  /**
   * Every name by which DNS answers for this endpoint alone: `shop_web.1.<task id>`, its container's name.
   */
  'names'?: (string)[];
  /**
   * Gets traffic of the service: running and healthy, not shutting down.
   */
  'ready'?: (boolean);
  /**
   * Answers by the service's aliases too.
   */
  'aliases'?: (string)[];
  /**
   * Set until the task first becomes ready. It gets its service's internal traffic only while no endpoint is ready.
   */
  'starting'?: (boolean);
  /**
   * The current policy of the task's service. It is part of the endpoint so that no host knows an address without its rules, even
   * while the service leaves the network or is removed.
   */
  'policy'?: (_tallship_v1_NetworkPolicyInput);
  /**
   * As in ServiceOptions.
   */
  'oneOffService'?: (string);
}

export interface NetworkEndpoint {
  'id': (string);
  'ipv4': (string);
  'ipv6': (string);
  'mac': (string);
  'nodeId': (string);
  'serviceId': (string);
  /**
   * Every name by which DNS answers for this endpoint alone: `shop_web.1.<task id>`, its container's name.
   */
  'names': (string)[];
  /**
   * Gets traffic of the service: running and healthy, not shutting down.
   */
  'ready': (boolean);
  /**
   * Answers by the service's aliases too.
   */
  'aliases': (string)[];
  /**
   * Set until the task first becomes ready. It gets its service's internal traffic only while no endpoint is ready.
   */
  'starting'?: (boolean);
  /**
   * The current policy of the task's service. It is part of the endpoint so that no host knows an address without its rules, even
   * while the service leaves the network or is removed.
   */
  'policy'?: (_tallship_v1_NetworkPolicy);
  /**
   * As in ServiceOptions.
   */
  'oneOffService'?: (string);
}
