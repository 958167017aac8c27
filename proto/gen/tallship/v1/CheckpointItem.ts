// @ts-nocheck
// Original file: checkpoints.proto

import type { BackupSourceInput as _tallship_v1_BackupSourceInput, BackupSource as _tallship_v1_BackupSource } from '../../tallship/v1/BackupSource.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * One copy of a volume or directory in a checkpoint. If `checkpointsOf` returns it without `name`, `kept` and `obstacle`, the next revision
 * did not mount the source, so the data is still there.
 */
export interface CheckpointItemInput {
  'data'?: (_tallship_v1_BackupSourceInput);
  'nodeId'?: (string);
  /**
   * The node's name for a copy that expires; see `StorageInventory.checkpoints`.
   */
  'name'?: (string);
  /**
   * The volume or path in which a restore has set the data aside. It does not expire.
   */
  'kept'?: (string);
  /**
   * Why the checkpoint does not have this data, or no longer has it.
   */
  'obstacle'?: (string);
  /**
   * The ID of the copy's KeptCopy, which `name` and `kept` repeat. Read the copy with `copyOfItem`.
   */
  'copyId'?: (string);
  /**
   * Whether the data had only a deploy's files when the checkpoint was taken.
   */
  'wasUnchanged'?: (boolean);
  /**
   * The item is the data of the revisions from this one to `Checkpoint.revision`. Read it with `firstRevisionOfItem`.
   */
  'firstRevision'?: (number);
  /**
   * `Copy.restored_at_ms` of the data when the checkpoint was taken, or 0.
   */
  'restoredAtMs'?: (number | string | Long);
}

/**
 * One copy of a volume or directory in a checkpoint. If `checkpointsOf` returns it without `name`, `kept` and `obstacle`, the next revision
 * did not mount the source, so the data is still there.
 */
export interface CheckpointItem {
  'data': (_tallship_v1_BackupSource);
  'nodeId': (string);
  /**
   * The node's name for a copy that expires; see `StorageInventory.checkpoints`.
   */
  'name': (string);
  /**
   * The volume or path in which a restore has set the data aside. It does not expire.
   */
  'kept': (string);
  /**
   * Why the checkpoint does not have this data, or no longer has it.
   */
  'obstacle': (string);
  /**
   * The ID of the copy's KeptCopy, which `name` and `kept` repeat. Read the copy with `copyOfItem`.
   */
  'copyId'?: (string);
  /**
   * Whether the data had only a deploy's files when the checkpoint was taken.
   */
  'wasUnchanged'?: (boolean);
  /**
   * The item is the data of the revisions from this one to `Checkpoint.revision`. Read it with `firstRevisionOfItem`.
   */
  'firstRevision'?: (number);
  /**
   * `Copy.restored_at_ms` of the data when the checkpoint was taken, or 0.
   */
  'restoredAtMs'?: (number);
}
