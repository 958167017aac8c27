// @ts-nocheck
// Original file: tunnel.proto


export interface TunnelTargetInput {
  /**
   * ID, unique ID prefix or hostname.
   */
  'node'?: (string);
  /**
   * Empty: the agent's Engine API. Else `task:<task id>:<port>`: a TCP port inside that task's network namespace.
   */
  'address'?: (string);
}

export interface TunnelTarget {
  /**
   * ID, unique ID prefix or hostname.
   */
  'node': (string);
  /**
   * Empty: the agent's Engine API. Else `task:<task id>:<port>`: a TCP port inside that task's network namespace.
   */
  'address': (string);
}
