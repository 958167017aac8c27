// @ts-nocheck
// Original file: telemetry.proto


export interface ClosedPortsInput {
  /**
   * The service's name.
   */
  'service'?: (string);
  'containerId'?: (string);
  /**
   * The TCP ports that the container listens on, and in `loopback_ports` those that it listens on at a loopback address.
   */
  'openPorts'?: (number)[];
  'loopbackPorts'?: (number)[];
  /**
   * The ports on which the container has kept a listener, even if that is gone now. Empty while none is known.
   */
  'lastingPorts'?: (number)[];
}

export interface ClosedPorts {
  /**
   * The service's name.
   */
  'service': (string);
  'containerId': (string);
  /**
   * The TCP ports that the container listens on, and in `loopback_ports` those that it listens on at a loopback address.
   */
  'openPorts': (number)[];
  'loopbackPorts': (number)[];
  /**
   * The ports on which the container has kept a listener, even if that is gone now. Empty while none is known.
   */
  'lastingPorts': (number)[];
}
