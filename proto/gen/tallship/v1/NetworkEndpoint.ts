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
   * The DNS names that resolve to this endpoint alone, such as `shop_web.1.<task id>` and its container's name.
   */
  'names'?: (string)[];
  /**
   * True if the endpoint gets its service's traffic, because its task is running, healthy and not shutting down.
   */
  'ready'?: (boolean);
  /**
   * The endpoint's DNS aliases, as in Endpoint.aliases.
   */
  'aliases'?: (string)[];
  /**
   * True until the task first becomes ready. A starting task gets its service's internal traffic only while no endpoint is ready.
   */
  'starting'?: (boolean);
  /**
   * True if the task's node is down, and the task will be stopped even if the node returns.
   */
  'writtenOff'?: (boolean);
  /**
   * The current policy of the task's service. It is part of the endpoint so that no host knows an address without its rules, even
   * while the service leaves the network or is removed.
   */
  'policy'?: (_tallship_v1_NetworkPolicyInput);
  /**
   * For a one-off job, the service that it was made from, as in ServiceOptions.one_off_service.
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
   * The DNS names that resolve to this endpoint alone, such as `shop_web.1.<task id>` and its container's name.
   */
  'names': (string)[];
  /**
   * True if the endpoint gets its service's traffic, because its task is running, healthy and not shutting down.
   */
  'ready': (boolean);
  /**
   * The endpoint's DNS aliases, as in Endpoint.aliases.
   */
  'aliases': (string)[];
  /**
   * True until the task first becomes ready. A starting task gets its service's internal traffic only while no endpoint is ready.
   */
  'starting'?: (boolean);
  /**
   * True if the task's node is down, and the task will be stopped even if the node returns.
   */
  'writtenOff'?: (boolean);
  /**
   * The current policy of the task's service. It is part of the endpoint so that no host knows an address without its rules, even
   * while the service leaves the network or is removed.
   */
  'policy'?: (_tallship_v1_NetworkPolicy);
  /**
   * For a one-off job, the service that it was made from, as in ServiceOptions.one_off_service.
   */
  'oneOffService'?: (string);
}
