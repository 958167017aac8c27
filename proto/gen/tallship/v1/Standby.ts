// @ts-nocheck
// Original file: replication.proto

import type { ReplicaSnapshotInput as _tallship_v1_ReplicaSnapshotInput, ReplicaSnapshot as _tallship_v1_ReplicaSnapshot } from '../../tallship/v1/ReplicaSnapshot.ts';
import type { Long } from '@grpc/proto-loader';

export interface StandbyInput {
  'nodeId'?: (string);
  /**
   * The node's hostname, which is stored so that the node can be named after it was removed.
   */
  'hostname'?: (string);
  /**
   * The newest snapshot that the node has synced to its disk. Absent until the first snapshot is complete.
   */
  'snapshot'?: (_tallship_v1_ReplicaSnapshotInput);
  /**
   * The error of the last attempt to update the copy. Empty after a success.
   */
  'error'?: (string);
  /**
   * Why the node lacks an image or project files that the volume's services need.
   */
  'imageError'?: (string);
  /**
   * The time since which this standby has had an error or an obstacle.
   */
  'failingSinceMs'?: (number | string | Long);
  /**
   * Why the volume's services could not run on the node.
   */
  'obstacle'?: (string);
  /**
   * The highest generation of the volume that the managers may have sent to the node. If the node has seen a higher one, its snapshots come
   * from a state that the managers have given up.
   */
  'sentGeneration'?: (number | string | Long);
}

export interface Standby {
  'nodeId': (string);
  /**
   * The node's hostname, which is stored so that the node can be named after it was removed.
   */
  'hostname': (string);
  /**
   * The newest snapshot that the node has synced to its disk. Absent until the first snapshot is complete.
   */
  'snapshot'?: (_tallship_v1_ReplicaSnapshot);
  /**
   * The error of the last attempt to update the copy. Empty after a success.
   */
  'error': (string);
  /**
   * Why the node lacks an image or project files that the volume's services need.
   */
  'imageError': (string);
  /**
   * The time since which this standby has had an error or an obstacle.
   */
  'failingSinceMs'?: (number);
  /**
   * Why the volume's services could not run on the node.
   */
  'obstacle': (string);
  /**
   * The highest generation of the volume that the managers may have sent to the node. If the node has seen a higher one, its snapshots come
   * from a state that the managers have given up.
   */
  'sentGeneration'?: (number);
}
