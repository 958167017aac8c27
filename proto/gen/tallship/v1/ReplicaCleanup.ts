// @ts-nocheck
// Original file: replication.proto

import type { CleanupActionInput as _tallship_v1_CleanupActionInput, CleanupAction as _tallship_v1_CleanupAction } from '../../tallship/v1/CleanupAction.ts';

/**
 * What a node has yet to do about data that is no longer current. Until then it gets no new copy of the volume.
 */
export interface ReplicaCleanupInput {
  'nodeId'?: (string);
  'hostname'?: (string);
  'action'?: (_tallship_v1_CleanupActionInput);
  /**
   * The name of the ordinary volume that keeps the data.
   */
  'keepAs'?: (string);
  /**
   * The snapshot to keep, or the one that makes the volume redundant if it has not changed since.
   */
  'snapshotId'?: (string);
  /**
   * Of the last attempt.
   */
  'error'?: (string);
}

/**
 * What a node has yet to do about data that is no longer current. Until then it gets no new copy of the volume.
 */
export interface ReplicaCleanup {
  'nodeId': (string);
  'hostname': (string);
  'action': (_tallship_v1_CleanupAction);
  /**
   * The name of the ordinary volume that keeps the data.
   */
  'keepAs': (string);
  /**
   * The snapshot to keep, or the one that makes the volume redundant if it has not changed since.
   */
  'snapshotId': (string);
  /**
   * Of the last attempt.
   */
  'error': (string);
}
