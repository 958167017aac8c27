// @ts-nocheck
// Original file: objects.proto

import type { NodeStateInput as _tallship_v1_NodeStateInput, NodeState as _tallship_v1_NodeState } from '../../tallship/v1/NodeState.ts';
import type { HostShutdownInput as _tallship_v1_HostShutdownInput, HostShutdown as _tallship_v1_HostShutdown } from '../../tallship/v1/HostShutdown.ts';

export interface NodeStatusInput {
  'state'?: (_tallship_v1_NodeStateInput);
  'message'?: (string);
  /**
   * Address by which other nodes reach this one, without port.
   */
  'address'?: (string);
  /**
   * The node is down because it reported that it leaves the cluster.
   */
  'hasLeft'?: (boolean);
  /**
   * Set from the announcement of a shutdown until the host is back.
   */
  'shutdown'?: (_tallship_v1_HostShutdownInput);
  /**
   * Set when the node went silent: the number of mass eviction intervals for which its tasks are not replaced.
   */
  'evictionPosition'?: (number);
}

export interface NodeStatus {
  'state': (_tallship_v1_NodeState);
  'message': (string);
  /**
   * Address by which other nodes reach this one, without port.
   */
  'address': (string);
  /**
   * The node is down because it reported that it leaves the cluster.
   */
  'hasLeft'?: (boolean);
  /**
   * Set from the announcement of a shutdown until the host is back.
   */
  'shutdown'?: (_tallship_v1_HostShutdown);
  /**
   * Set when the node went silent: the number of mass eviction intervals for which its tasks are not replaced.
   */
  'evictionPosition'?: (number);
}
