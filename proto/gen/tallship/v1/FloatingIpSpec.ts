// @ts-nocheck
// Original file: floating-ip.proto


export interface FloatingIpSpecInput {
  /**
   * Empty for the interface on the address's subnet.
   */
  'interface'?: (string);
  /**
   * The name of a program in the nodes' hook directory.
   */
  'hook'?: (string);
  'leaseMs'?: (number);
}

export interface FloatingIpSpec {
  /**
   * Empty for the interface on the address's subnet.
   */
  'interface': (string);
  /**
   * The name of a program in the nodes' hook directory.
   */
  'hook': (string);
  'leaseMs': (number);
}
