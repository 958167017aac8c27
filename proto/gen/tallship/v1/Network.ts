// @ts-nocheck
// Original file: objects.proto

import type { NetworkSpecInput as _tallship_v1_NetworkSpecInput, NetworkSpec as _tallship_v1_NetworkSpec } from '../../tallship/v1/NetworkSpec.ts';
import type { SubnetInput as _tallship_v1_SubnetInput, Subnet as _tallship_v1_Subnet } from '../../tallship/v1/Subnet.ts';
import type { Long } from '@grpc/proto-loader';

export interface NetworkInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_NetworkSpecInput);
  /**
   * The VXLAN network identifier (VNI), or 0 for drivers without one.
   */
  'vni'?: (number);
  /**
   * Subnets with gateways as allocated; empty until the allocator has seen the network.
   */
  'subnets'?: (_tallship_v1_SubnetInput)[];
  /**
   * Set when the spec cannot be satisfied: "subnet 10.0.0.0/24 overlaps network a".
   */
  'error'?: (string);
  /**
   * Set when the network was removed while stopping tasks still use it. Nothing may attach, and it is deleted after the last task.
   */
  'removing'?: (boolean);
  /**
   * True if the `encrypted` driver option is in effect. It is absent on networks of format version 1, which ignored that option. It is
   * never cleared.
   */
  'encrypted'?: (boolean);
  /**
   * True if the overlay network has the layout `compose`, in which a container's one interface also leads out of the network. Otherwise the
   * container gets a second interface for that, as in Swarm. It is decided when the network is created.
   */
  'singleInterface'?: (boolean);
}

export interface Network {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'spec': (_tallship_v1_NetworkSpec);
  /**
   * The VXLAN network identifier (VNI), or 0 for drivers without one.
   */
  'vni': (number);
  /**
   * Subnets with gateways as allocated; empty until the allocator has seen the network.
   */
  'subnets': (_tallship_v1_Subnet)[];
  /**
   * Set when the spec cannot be satisfied: "subnet 10.0.0.0/24 overlaps network a".
   */
  'error': (string);
  /**
   * Set when the network was removed while stopping tasks still use it. Nothing may attach, and it is deleted after the last task.
   */
  'removing': (boolean);
  /**
   * True if the `encrypted` driver option is in effect. It is absent on networks of format version 1, which ignored that option. It is
   * never cleared.
   */
  'encrypted'?: (boolean);
  /**
   * True if the overlay network has the layout `compose`, in which a container's one interface also leads out of the network. Otherwise the
   * container gets a second interface for that, as in Swarm. It is decided when the network is created.
   */
  'singleInterface'?: (boolean);
}
