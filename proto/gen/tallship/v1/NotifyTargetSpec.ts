// @ts-nocheck
// Original file: notifications.proto


export interface NotifyTargetSpecInput {
  'name'?: (string);
  /**
   * `json`, `slack`, `ntfy` or `heartbeat`.
   */
  'type'?: (string);
  /**
   * Both are secrets, which no call returns.
   */
  'url'?: (string);
  'token'?: (string);
  /**
   * Between heartbeats; 0 for other types.
   */
  'intervalMs'?: (number);
  /**
   * What messages call the cluster, if not by its own name.
   */
  'clusterName'?: (string);
}

export interface NotifyTargetSpec {
  'name': (string);
  /**
   * `json`, `slack`, `ntfy` or `heartbeat`.
   */
  'type': (string);
  /**
   * Both are secrets, which no call returns.
   */
  'url': (string);
  'token': (string);
  /**
   * Between heartbeats; 0 for other types.
   */
  'intervalMs': (number);
  /**
   * What messages call the cluster, if not by its own name.
   */
  'clusterName': (string);
}
