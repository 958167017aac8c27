// @ts-nocheck
// Original file: specs.proto

import type { SubnetInput as _tallship_v1_SubnetInput, Subnet as _tallship_v1_Subnet } from '../../tallship/v1/Subnet.ts';

export interface NetworkSpecInput {
  'name'?: (string);
  'labels'?: ({[key: string]: string});
  /**
   * `overlay`, `macvlan`, `bridge`, `host`: cluster networks; the last three exist per node under one name.
   */
  'driver'?: (string);
  'driverOptions'?: ({[key: string]: string});
  /**
   * No external connectivity and no published ports.
   */
  'internal'?: (boolean);
  /**
   * Containers outside of services may join.
   */
  'attachable'?: (boolean);
  /**
   * The allocator picks a pool for a family that is wanted and has no subnet here.
   */
  'subnets'?: (_tallship_v1_SubnetInput)[];
  'ipv6'?: (boolean);
}

export interface NetworkSpec {
  'name': (string);
  'labels': ({[key: string]: string});
  /**
   * `overlay`, `macvlan`, `bridge`, `host`: cluster networks; the last three exist per node under one name.
   */
  'driver': (string);
  'driverOptions': ({[key: string]: string});
  /**
   * No external connectivity and no published ports.
   */
  'internal': (boolean);
  /**
   * Containers outside of services may join.
   */
  'attachable': (boolean);
  /**
   * The allocator picks a pool for a family that is wanted and has no subnet here.
   */
  'subnets': (_tallship_v1_Subnet)[];
  'ipv6': (boolean);
}
