// @ts-nocheck
// Original file: objects.proto

import type { PlatformInput as _tallship_v1_PlatformInput, Platform as _tallship_v1_Platform } from '../../tallship/v1/Platform.ts';
import type { ResourcesInput as _tallship_v1_ResourcesInput, Resources as _tallship_v1_Resources } from '../../tallship/v1/Resources.ts';
import type { StorageInventoryInput as _tallship_v1_StorageInventoryInput, StorageInventory as _tallship_v1_StorageInventory } from '../../tallship/v1/StorageInventory.ts';
import type { NodeTrustInput as _tallship_v1_NodeTrustInput, NodeTrust as _tallship_v1_NodeTrust } from '../../tallship/v1/NodeTrust.ts';
import type { FaultInput as _tallship_v1_FaultInput, Fault as _tallship_v1_Fault } from '../../tallship/v1/Fault.ts';

export interface NodeDescriptionInput {
  'hostname'?: (string);
  'platform'?: (_tallship_v1_PlatformInput);
  'resources'?: (_tallship_v1_ResourcesInput);
  'version'?: (string);
  'kernel'?: (string);
  /**
   * Labels of the agent's own configuration (`engine.labels.X` in constraints).
   */
  'labels'?: ({[key: string]: string});
  /**
   * What this host supports, such as the network drivers `vxlan` and `macvlan`. Some entries name something that the host lacks.
   */
  'capabilities'?: (string)[];
  /**
   * Addresses of the host's interfaces, both families: the node's own processes connect from them.
   */
  'addresses'?: (string)[];
  /**
   * The data that the node holds. Absent for agents that predate this field. From format version 3 on, its entries and slots are stored in
   * NodeStorage.
   */
  'storage'?: (_tallship_v1_StorageInventoryInput);
  /**
   * Subnets that the host is attached to or has a route for, which address pools must avoid.
   */
  'networks'?: (string)[];
  /**
   * A message that says which file system is nearly full. While it is set, the node gets no new tasks.
   */
  'diskPressure'?: (string);
  /**
   * A message that is set while the pool of replicated volumes is almost full and cannot grow.
   */
  'poolPressure'?: (string);
  /**
   * WireGuard public key, in base64.
   */
  'wireguardKey'?: (string);
  'trust'?: (_tallship_v1_NodeTrustInput);
  /**
   * The commit that the agent was built from. It is not part of `version`, which programs compare.
   */
  'commit'?: (string);
  /**
   * One fault for each test of the host that fails, such as a synced write to one of its disks.
   */
  'conditions'?: (_tallship_v1_FaultInput)[];
  /**
   * The MTU of the interface that carries VXLAN. Absent until the agent has found that interface.
   */
  'dataPathMtu'?: (number);
}

export interface NodeDescription {
  'hostname': (string);
  'platform': (_tallship_v1_Platform);
  'resources': (_tallship_v1_Resources);
  'version': (string);
  'kernel': (string);
  /**
   * Labels of the agent's own configuration (`engine.labels.X` in constraints).
   */
  'labels': ({[key: string]: string});
  /**
   * What this host supports, such as the network drivers `vxlan` and `macvlan`. Some entries name something that the host lacks.
   */
  'capabilities': (string)[];
  /**
   * Addresses of the host's interfaces, both families: the node's own processes connect from them.
   */
  'addresses': (string)[];
  /**
   * The data that the node holds. Absent for agents that predate this field. From format version 3 on, its entries and slots are stored in
   * NodeStorage.
   */
  'storage'?: (_tallship_v1_StorageInventory);
  /**
   * Subnets that the host is attached to or has a route for, which address pools must avoid.
   */
  'networks': (string)[];
  /**
   * A message that says which file system is nearly full. While it is set, the node gets no new tasks.
   */
  'diskPressure'?: (string);
  /**
   * A message that is set while the pool of replicated volumes is almost full and cannot grow.
   */
  'poolPressure'?: (string);
  /**
   * WireGuard public key, in base64.
   */
  'wireguardKey'?: (string);
  'trust'?: (_tallship_v1_NodeTrust);
  /**
   * The commit that the agent was built from. It is not part of `version`, which programs compare.
   */
  'commit'?: (string);
  /**
   * One fault for each test of the host that fails, such as a synced write to one of its disks.
   */
  'conditions': (_tallship_v1_Fault)[];
  /**
   * The MTU of the interface that carries VXLAN. Absent until the agent has found that interface.
   */
  'dataPathMtu'?: (number);
}
