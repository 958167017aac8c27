// @ts-nocheck
// Original file: specs.proto


export interface SubnetInput {
  /**
   * `10.1.0.0/24`, `fd00:1::/64`.
   */
  'cidr'?: (string);
  /**
   * Without prefix length; the first usable address when empty.
   */
  'gateway'?: (string);
  /**
   * The range to allocate addresses from; the whole subnet when empty.
   */
  'range'?: (string);
}

export interface Subnet {
  /**
   * `10.1.0.0/24`, `fd00:1::/64`.
   */
  'cidr': (string);
  /**
   * Without prefix length; the first usable address when empty.
   */
  'gateway': (string);
  /**
   * The range to allocate addresses from; the whole subnet when empty.
   */
  'range': (string);
}
