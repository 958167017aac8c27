// @ts-nocheck
// Original file: notifications.proto


export interface NotifyTargetSpecInput {
  'name'?: (string);
  /**
   * The target's type: `json`, `slack`, `ntfy` or `heartbeat`.
   */
  'type'?: (string);
  /**
   * The webhook's URL. It and `token` are secrets, which no call returns.
   */
  'url'?: (string);
  'token'?: (string);
  /**
   * The interval between heartbeats, for a target of type `heartbeat`. It is 0 for other types.
   */
  'intervalMs'?: (number);
  /**
   * The name by which messages refer to the cluster. If it is empty, the cluster's own name is used.
   */
  'clusterName'?: (string);
  /**
   * Whether the target is told of risks as well as problems. If a request omits it, a new target is told and a replaced one keeps its
   * setting. A stored target without it is not told.
   */
  'risks'?: (boolean);
}

export interface NotifyTargetSpec {
  'name': (string);
  /**
   * The target's type: `json`, `slack`, `ntfy` or `heartbeat`.
   */
  'type': (string);
  /**
   * The webhook's URL. It and `token` are secrets, which no call returns.
   */
  'url': (string);
  'token': (string);
  /**
   * The interval between heartbeats, for a target of type `heartbeat`. It is 0 for other types.
   */
  'intervalMs': (number);
  /**
   * The name by which messages refer to the cluster. If it is empty, the cluster's own name is used.
   */
  'clusterName': (string);
  /**
   * Whether the target is told of risks as well as problems. If a request omits it, a new target is told and a replaced one keeps its
   * setting. A stored target without it is not told.
   */
  'risks'?: (boolean);
}
