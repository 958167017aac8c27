// @ts-nocheck
// Original file: ingress-state.proto


/**
 * What a proxy of format version 6 must know about the others to answer a load balancer's check. Later proxies ask each other instead.
 */
export interface ProxyPoolInput {
  /**
   * The nodes that fail the check, because they are sick and another ingress node is not.
   */
  'sickNodeIds'?: (string)[];
  /**
   * At least two ingress nodes are up and not sick, so a proxy whose agent stops may fail the check.
   */
  'hasSpare'?: (boolean);
}

/**
 * What a proxy of format version 6 must know about the others to answer a load balancer's check. Later proxies ask each other instead.
 */
export interface ProxyPool {
  /**
   * The nodes that fail the check, because they are sick and another ingress node is not.
   */
  'sickNodeIds': (string)[];
  /**
   * At least two ingress nodes are up and not sick, so a proxy whose agent stops may fail the check.
   */
  'hasSpare': (boolean);
}
