// @ts-nocheck
// Original file: rehearsal.proto


/**
 * A listening TCP socket or an unconnected UDP socket in the host's network namespace. Ports that tasks publish are left out.
 */
export interface HostListenerInput {
  /**
   * `tcp` or `udp`.
   */
  'protocol'?: (string);
  'address'?: (string);
  'port'?: (number);
  /**
   * Such as `sshd` or `container web`; empty if unknown.
   */
  'owner'?: (string);
  /**
   * Set for a task in the host's network.
   */
  'serviceName'?: (string);
}

/**
 * A listening TCP socket or an unconnected UDP socket in the host's network namespace. Ports that tasks publish are left out.
 */
export interface HostListener {
  /**
   * `tcp` or `udp`.
   */
  'protocol': (string);
  'address': (string);
  'port': (number);
  /**
   * Such as `sshd` or `container web`; empty if unknown.
   */
  'owner': (string);
  /**
   * Set for a task in the host's network.
   */
  'serviceName': (string);
}
