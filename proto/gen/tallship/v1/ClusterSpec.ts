// @ts-nocheck
// Original file: specs.proto

import type { AddressPoolInput as _tallship_v1_AddressPoolInput, AddressPool as _tallship_v1_AddressPool } from '../../tallship/v1/AddressPool.ts';
import type { Long } from '@grpc/proto-loader';

export interface ClusterSpecInput {
  'name'?: (string);
  /**
   * 1000 when absent. A node is down after three missed ones.
   */
  'heartbeatPeriodMs'?: (number);
  /**
   * Finished tasks kept per slot; 5 when absent.
   */
  'taskHistory'?: (number);
  /**
   * 90 days when absent.
   */
  'certificateLifetimeMs'?: (number | string | Long);
  /**
   * Pools from which overlay networks take their subnets, with the size of each: 10.0.0.0/8 by /24 when empty.
   */
  'addressPools'?: (_tallship_v1_AddressPoolInput)[];
  /**
   * UDP port for VXLAN; 0: 4789. Fixed when the cluster is created.
   */
  'dataPathPort'?: (number);
  /**
   * Raft entries between snapshots; 0: only the size of the log triggers one.
   */
  'snapshotInterval'?: (number | string | Long);
  /**
   * Raft snapshots that each manager keeps besides the current one.
   */
  'keepOldSnapshots'?: (number);
  /**
   * Raft entries kept behind a snapshot for followers that lag; 0: 10000.
   */
  'logEntriesForSlowFollowers'?: (number | string | Long);
  /**
   * IPv4 /16 for the routing mesh; empty: chosen by the allocator.
   */
  'meshSubnet'?: (string);
  /**
   * How long a node is down before its tasks are replaced; 0 when absent.
   */
  'evictionDelayMs'?: (number | string | Long);
  /**
   * Time between the evictions of nodes that went silent together; 10000 when absent.
   */
  'massEvictionIntervalMs'?: (number | string | Long);
  /**
   * How long a fenced task runs without contact to the leader; 30000 when absent.
   */
  'fenceLeaseMs'?: (number | string | Long);
  /**
   * Managers need the unlock key after a reboot. An update without this field keeps the setting.
   */
  'autolock'?: (boolean);
  /**
   * Encrypts all overlay networks and the routing mesh. An update without it keeps the stored value.
   */
  'dataPathEncryption'?: (boolean);
  /**
   * Nodes replace their WireGuard keys when this changes. An update without it keeps the stored value.
   */
  'dataPathKeyGeneration'?: (number);
  /**
   * Changing this number rotates the root CA.
   */
  'forceRotate'?: (number | string | Long);
  /**
   * 90 days when absent. An update without this field keeps the setting.
   */
  'auditRetentionMs'?: (number | string | Long);
  /**
   * How many previews may exist; 10 when absent. An update without this field keeps the setting.
   */
  'previewsMax'?: (number);
}

export interface ClusterSpec {
  'name': (string);
  /**
   * 1000 when absent. A node is down after three missed ones.
   */
  'heartbeatPeriodMs'?: (number);
  /**
   * Finished tasks kept per slot; 5 when absent.
   */
  'taskHistory'?: (number);
  /**
   * 90 days when absent.
   */
  'certificateLifetimeMs'?: (number);
  /**
   * Pools from which overlay networks take their subnets, with the size of each: 10.0.0.0/8 by /24 when empty.
   */
  'addressPools': (_tallship_v1_AddressPool)[];
  /**
   * UDP port for VXLAN; 0: 4789. Fixed when the cluster is created.
   */
  'dataPathPort': (number);
  /**
   * Raft entries between snapshots; 0: only the size of the log triggers one.
   */
  'snapshotInterval': (number);
  /**
   * Raft snapshots that each manager keeps besides the current one.
   */
  'keepOldSnapshots': (number);
  /**
   * Raft entries kept behind a snapshot for followers that lag; 0: 10000.
   */
  'logEntriesForSlowFollowers': (number);
  /**
   * IPv4 /16 for the routing mesh; empty: chosen by the allocator.
   */
  'meshSubnet': (string);
  /**
   * How long a node is down before its tasks are replaced; 0 when absent.
   */
  'evictionDelayMs'?: (number);
  /**
   * Time between the evictions of nodes that went silent together; 10000 when absent.
   */
  'massEvictionIntervalMs'?: (number);
  /**
   * How long a fenced task runs without contact to the leader; 30000 when absent.
   */
  'fenceLeaseMs'?: (number);
  /**
   * Managers need the unlock key after a reboot. An update without this field keeps the setting.
   */
  'autolock'?: (boolean);
  /**
   * Encrypts all overlay networks and the routing mesh. An update without it keeps the stored value.
   */
  'dataPathEncryption'?: (boolean);
  /**
   * Nodes replace their WireGuard keys when this changes. An update without it keeps the stored value.
   */
  'dataPathKeyGeneration'?: (number);
  /**
   * Changing this number rotates the root CA.
   */
  'forceRotate'?: (number);
  /**
   * 90 days when absent. An update without this field keeps the setting.
   */
  'auditRetentionMs'?: (number);
  /**
   * How many previews may exist; 10 when absent. An update without this field keeps the setting.
   */
  'previewsMax'?: (number);
}
