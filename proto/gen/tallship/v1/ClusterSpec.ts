// @ts-nocheck
// Original file: specs.proto

import type { AddressPoolInput as _tallship_v1_AddressPoolInput, AddressPool as _tallship_v1_AddressPool } from '../../tallship/v1/AddressPool.ts';
import type { Long } from '@grpc/proto-loader';

export interface ClusterSpecInput {
  'name'?: (string);
  /**
   * The interval between an agent's heartbeats. The default is 1000. A node is marked as down after three missed heartbeats.
   */
  'heartbeatPeriodMs'?: (number);
  /**
   * Finished tasks kept per slot; 5 when absent.
   */
  'taskHistory'?: (number);
  /**
   * How long a node certificate is valid. The default is 90 days.
   */
  'certificateLifetimeMs'?: (number | string | Long);
  /**
   * The pools from which overlay networks get their subnets, each with the size of those subnets. A new cluster stores its defaults here. A
   * cluster from an earlier release may have no IPv4 pool, and then uses 10.0.0.0/8, divided into /24s.
   */
  'addressPools'?: (_tallship_v1_AddressPoolInput)[];
  /**
   * The UDP port for VXLAN; 0 selects the default of 4789. It cannot change after the cluster is created.
   */
  'dataPathPort'?: (number);
  /**
   * The number of Raft entries between snapshots. With 0, only the size of the log triggers a snapshot.
   */
  'snapshotInterval'?: (number | string | Long);
  /**
   * Raft snapshots that each manager keeps besides the current one.
   */
  'keepOldSnapshots'?: (number);
  /**
   * The number of Raft entries that are kept after a snapshot, for followers that lag. 0 selects the default of 10000.
   */
  'logEntriesForSlowFollowers'?: (number | string | Long);
  /**
   * The IPv4 /16 subnet of the routing mesh. If it is empty, the allocator chooses one.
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
   * How long a fenced task runs without a renewal of its lease. When absent, it is 8000 for a task with automatic failover under
   * `standby_renewal`, and otherwise 30000.
   */
  'fenceLeaseMs'?: (number | string | Long);
  /**
   * If true, managers need the unlock key after a reboot. An update without this field keeps the setting.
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
   * How long audit entries are kept. The default is 90 days. An update without this field keeps the setting.
   */
  'auditRetentionMs'?: (number | string | Long);
  /**
   * How many previews may exist; 10 when absent. An update without this field keeps the setting.
   */
  'previewsMax'?: (number);
  /**
   * How long a node must have accepted tasks before replicas spread to it automatically. 0 turns that off, and so does the absence of the
   * field in a cluster from an earlier release. An update without this field keeps the setting.
   */
  'rebalanceDelayMs'?: (number | string | Long);
  /**
   * How often a volume with `tallship.failover: auto` and no interval of its own is copied, as long as its copies are cheap. A cluster from
   * an earlier release lacks the field, and copies every 30 seconds. An update without this field keeps the setting.
   */
  'copyIntervalMs'?: (number | string | Long);
  /**
   * The layout of overlay networks that are created without the driver option `layout`: `compose` or `swarm`. A cluster from an
   * earlier release lacks the field, and uses `swarm`. An update without this field keeps the setting.
   */
  'networkLayout'?: (string);
  /**
   * How long an update waits for requests to its new tasks while those raise no doubt. With 0, it does not judge them. A cluster from an
   * earlier release lacks the field, and waits for 60 seconds. An update without this field keeps the setting.
   */
  'releaseWatchMs'?: (number | string | Long);
  /**
   * If true, the standby nodes of a volume with automatic failover renew the leases of its tasks while the leader does not. A cluster from an
   * earlier release lacks the field. An update without this field keeps the setting.
   */
  'standbyRenewal'?: (boolean);
  /**
   * If true, overlay traffic between two nodes whose link is dead goes through a third node. A cluster from an earlier release lacks the
   * field. An update without this field keeps the setting.
   */
  'dataPathDetours'?: (boolean);
}

export interface ClusterSpec {
  'name': (string);
  /**
   * The interval between an agent's heartbeats. The default is 1000. A node is marked as down after three missed heartbeats.
   */
  'heartbeatPeriodMs'?: (number);
  /**
   * Finished tasks kept per slot; 5 when absent.
   */
  'taskHistory'?: (number);
  /**
   * How long a node certificate is valid. The default is 90 days.
   */
  'certificateLifetimeMs'?: (number);
  /**
   * The pools from which overlay networks get their subnets, each with the size of those subnets. A new cluster stores its defaults here. A
   * cluster from an earlier release may have no IPv4 pool, and then uses 10.0.0.0/8, divided into /24s.
   */
  'addressPools': (_tallship_v1_AddressPool)[];
  /**
   * The UDP port for VXLAN; 0 selects the default of 4789. It cannot change after the cluster is created.
   */
  'dataPathPort': (number);
  /**
   * The number of Raft entries between snapshots. With 0, only the size of the log triggers a snapshot.
   */
  'snapshotInterval': (number);
  /**
   * Raft snapshots that each manager keeps besides the current one.
   */
  'keepOldSnapshots': (number);
  /**
   * The number of Raft entries that are kept after a snapshot, for followers that lag. 0 selects the default of 10000.
   */
  'logEntriesForSlowFollowers': (number);
  /**
   * The IPv4 /16 subnet of the routing mesh. If it is empty, the allocator chooses one.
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
   * How long a fenced task runs without a renewal of its lease. When absent, it is 8000 for a task with automatic failover under
   * `standby_renewal`, and otherwise 30000.
   */
  'fenceLeaseMs'?: (number);
  /**
   * If true, managers need the unlock key after a reboot. An update without this field keeps the setting.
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
   * How long audit entries are kept. The default is 90 days. An update without this field keeps the setting.
   */
  'auditRetentionMs'?: (number);
  /**
   * How many previews may exist; 10 when absent. An update without this field keeps the setting.
   */
  'previewsMax'?: (number);
  /**
   * How long a node must have accepted tasks before replicas spread to it automatically. 0 turns that off, and so does the absence of the
   * field in a cluster from an earlier release. An update without this field keeps the setting.
   */
  'rebalanceDelayMs'?: (number);
  /**
   * How often a volume with `tallship.failover: auto` and no interval of its own is copied, as long as its copies are cheap. A cluster from
   * an earlier release lacks the field, and copies every 30 seconds. An update without this field keeps the setting.
   */
  'copyIntervalMs'?: (number);
  /**
   * The layout of overlay networks that are created without the driver option `layout`: `compose` or `swarm`. A cluster from an
   * earlier release lacks the field, and uses `swarm`. An update without this field keeps the setting.
   */
  'networkLayout'?: (string);
  /**
   * How long an update waits for requests to its new tasks while those raise no doubt. With 0, it does not judge them. A cluster from an
   * earlier release lacks the field, and waits for 60 seconds. An update without this field keeps the setting.
   */
  'releaseWatchMs'?: (number);
  /**
   * If true, the standby nodes of a volume with automatic failover renew the leases of its tasks while the leader does not. A cluster from an
   * earlier release lacks the field. An update without this field keeps the setting.
   */
  'standbyRenewal'?: (boolean);
  /**
   * If true, overlay traffic between two nodes whose link is dead goes through a third node. A cluster from an earlier release lacks the
   * field. An update without this field keeps the setting.
   */
  'dataPathDetours'?: (boolean);
}
