// @ts-nocheck
// Original file: replication.proto

import type { CleanupActionInput as _tallship_v1_CleanupActionInput, CleanupAction as _tallship_v1_CleanupAction } from '../../tallship/v1/CleanupAction.ts';
import type { KeptOperationInput as _tallship_v1_KeptOperationInput, KeptOperation as _tallship_v1_KeptOperation } from '../../tallship/v1/KeptOperation.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A cleanup that a node has yet to perform on data that is no longer current. Until it is done, the node gets no new copy of the volume.
 */
export interface ReplicaCleanupInput {
  'nodeId'?: (string);
  'hostname'?: (string);
  'action'?: (_tallship_v1_CleanupActionInput);
  /**
   * The name of the ordinary volume that keeps the data. A deletion has it only for a former owner, in case that node has lost its volume.
   */
  'keepAs'?: (string);
  /**
   * The snapshot to keep. When the action keeps a volume, this is instead the snapshot that makes the volume redundant if the volume has
   * not changed since.
   */
  'snapshotId'?: (string);
  /**
   * The error of the last cleanup attempt.
   */
  'error'?: (string);
  /**
   * Set if the node was the owner in a failover; see Failover.snapshot_at_ms.
   */
  'snapshotAtMs'?: (number | string | Long);
  /**
   * The operation for the KeptCopy of `keep_as`.
   */
  'operation'?: (_tallship_v1_KeptOperationInput);
  /**
   * As in Standby.sent_generation, for the deletion of a standby's snapshots.
   */
  'sentGeneration'?: (number | string | Long);
}

/**
 * A cleanup that a node has yet to perform on data that is no longer current. Until it is done, the node gets no new copy of the volume.
 */
export interface ReplicaCleanup {
  'nodeId': (string);
  'hostname': (string);
  'action': (_tallship_v1_CleanupAction);
  /**
   * The name of the ordinary volume that keeps the data. A deletion has it only for a former owner, in case that node has lost its volume.
   */
  'keepAs': (string);
  /**
   * The snapshot to keep. When the action keeps a volume, this is instead the snapshot that makes the volume redundant if the volume has
   * not changed since.
   */
  'snapshotId': (string);
  /**
   * The error of the last cleanup attempt.
   */
  'error': (string);
  /**
   * Set if the node was the owner in a failover; see Failover.snapshot_at_ms.
   */
  'snapshotAtMs'?: (number);
  /**
   * The operation for the KeptCopy of `keep_as`.
   */
  'operation'?: (_tallship_v1_KeptOperation);
  /**
   * As in Standby.sent_generation, for the deletion of a standby's snapshots.
   */
  'sentGeneration'?: (number);
}
