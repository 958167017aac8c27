// @ts-nocheck
// Original file: checkpoints.proto

import type { CheckpointInput as _tallship_v1_CheckpointInput, Checkpoint as _tallship_v1_Checkpoint } from '../../tallship/v1/Checkpoint.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A checkpoint as a stored object. Its ID is `STACK/NUMBER`. An item with a KeptCopy and no obstacle has no `name` or `kept`.
 * `checkpointsOf` fills those in from the KeptCopy.
 */
export interface StoredCheckpointInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'stack'?: (string);
  /**
   * Orders the checkpoints of a stack, oldest first.
   */
  'number'?: (number);
  'content'?: (_tallship_v1_CheckpointInput);
}

/**
 * A checkpoint as a stored object. Its ID is `STACK/NUMBER`. An item with a KeptCopy and no obstacle has no `name` or `kept`.
 * `checkpointsOf` fills those in from the KeptCopy.
 */
export interface StoredCheckpoint {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'stack': (string);
  /**
   * Orders the checkpoints of a stack, oldest first.
   */
  'number': (number);
  'content': (_tallship_v1_Checkpoint);
}
