// @ts-nocheck
// Original file: dispatcher.proto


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
}
