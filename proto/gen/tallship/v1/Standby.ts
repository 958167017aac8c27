// @ts-nocheck
// Original file: replication.proto

import type { ReplicaSnapshotInput as _tallship_v1_ReplicaSnapshotInput, ReplicaSnapshot as _tallship_v1_ReplicaSnapshot } from '../../tallship/v1/ReplicaSnapshot.ts';
import type { Long } from '@grpc/proto-loader';

export interface StandbyInput {
  'nodeId'?: (string);
  /**
   * Names the node after it was removed.
   */
  'hostname'?: (string);
  /**
   * The newest one that the node has synced to its disk. Absent until the first is complete.
   */
  'snapshot'?: (_tallship_v1_ReplicaSnapshotInput);
  /**
   * Of the last attempt to update the copy; empty after a success.
   */
  'error'?: (string);
  /**
   * Why the node lacks an image or project files that the volume's services need.
   */
  'imageError'?: (string);
  /**
   * Since when there has been an error or an obstacle.
   */
  'failingSinceMs'?: (number | string | Long);
  /**
   * Why the volume's services could not run on the node.
   */
  'obstacle'?: (string);
}

export interface Standby {
  'nodeId': (string);
  /**
   * Names the node after it was removed.
   */
  'hostname': (string);
  /**
   * The newest one that the node has synced to its disk. Absent until the first is complete.
   */
  'snapshot'?: (_tallship_v1_ReplicaSnapshot);
  /**
   * Of the last attempt to update the copy; empty after a success.
   */
  'error': (string);
  /**
   * Why the node lacks an image or project files that the volume's services need.
   */
  'imageError': (string);
  /**
   * Since when there has been an error or an obstacle.
   */
  'failingSinceMs'?: (number);
  /**
   * Why the volume's services could not run on the node.
   */
  'obstacle': (string);
}
