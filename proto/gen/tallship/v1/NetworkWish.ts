// @ts-nocheck
// Original file: specs.proto


/**
 * A network attachment.
 */
export interface NetworkWishInput {
  /**
   * Name or id as the user wrote it; the API stores the id.
   */
  'network'?: (string);
  'aliases'?: (string)[];
  'driverOptions'?: ({[key: string]: string});
  /**
   * Fixed addresses without prefix length, for a service of one task; the allocator's choice when empty.
   */
  'ipv4'?: (string);
  'ipv6'?: (string);
  /**
   * Names that only this service's tasks resolve: alias -> the name it stands for on this network.
   */
  'links'?: ({[key: string]: string});
  /**
   * Fixed MAC address. Only for networks that are local to a node, such as macvlan.
   */
  'mac'?: (string);
  /**
   * The network with the highest value provides the default route.
   */
  'gatewayPriority'?: (number);
}

/**
 * A network attachment.
 */
export interface NetworkWish {
  /**
   * Name or id as the user wrote it; the API stores the id.
   */
  'network': (string);
  'aliases': (string)[];
  'driverOptions': ({[key: string]: string});
  /**
   * Fixed addresses without prefix length, for a service of one task; the allocator's choice when empty.
   */
  'ipv4': (string);
  'ipv6': (string);
  /**
   * Names that only this service's tasks resolve: alias -> the name it stands for on this network.
   */
  'links': ({[key: string]: string});
  /**
   * Fixed MAC address. Only for networks that are local to a node, such as macvlan.
   */
  'mac': (string);
  /**
   * The network with the highest value provides the default route.
   */
  'gatewayPriority': (number);
}
