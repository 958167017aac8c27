// @ts-nocheck
// Original file: telemetry.proto


export interface PortProbeInput {
  /**
   * The node that was probed.
   */
  'nodeId'?: (string);
  /**
   * The published ports that answered.
   */
  'openPorts'?: (number)[];
  /**
   * The published ports that did not answer in two checks in a row.
   */
  'blockedPorts'?: (number)[];
}

export interface PortProbe {
  /**
   * The node that was probed.
   */
  'nodeId': (string);
  /**
   * The published ports that answered.
   */
  'openPorts': (number)[];
  /**
   * The published ports that did not answer in two checks in a row.
   */
  'blockedPorts': (number)[];
}
