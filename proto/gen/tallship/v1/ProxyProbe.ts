// @ts-nocheck
// Original file: telemetry.proto


export interface ProxyProbeInput {
  /**
   * The node that was probed.
   */
  'nodeId'?: (string);
  /**
   * The ports that accepted no connection in two checks in a row.
   */
  'blockedPorts'?: (number)[];
}

export interface ProxyProbe {
  /**
   * The node that was probed.
   */
  'nodeId': (string);
  /**
   * The ports that accepted no connection in two checks in a row.
   */
  'blockedPorts': (number)[];
}
