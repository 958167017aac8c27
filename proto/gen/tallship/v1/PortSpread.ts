// @ts-nocheck
// Original file: dispatcher.proto


export interface PortSpreadInput {
  /**
   * The ready tasks of each of `node_ids`, in that order.
   */
  'taskCounts'?: (number)[];
  /**
   * The service's `allow-from` names subnets, so a client must not lose its address if the node's own tasks can serve it.
   */
  'keepsSources'?: (boolean);
}

export interface PortSpread {
  /**
   * The ready tasks of each of `node_ids`, in that order.
   */
  'taskCounts': (number)[];
  /**
   * The service's `allow-from` names subnets, so a client must not lose its address if the node's own tasks can serve it.
   */
  'keepsSources': (boolean);
}
