// @ts-nocheck
// Original file: node-steps.proto

import type { NodeStepTypeInput as _tallship_v1_NodeStepTypeInput, NodeStepType as _tallship_v1_NodeStepType } from '../../tallship/v1/NodeStepType.ts';
import type { CheckpointCopyInput as _tallship_v1_CheckpointCopyInput, CheckpointCopy as _tallship_v1_CheckpointCopy } from '../../tallship/v1/CheckpointCopy.ts';
import type { RestoreItemInput as _tallship_v1_RestoreItemInput, RestoreItem as _tallship_v1_RestoreItem } from '../../tallship/v1/RestoreItem.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A step of a checkpoint. Its type is NODE_STEP_CHECK, NODE_STEP_KEEP, NODE_STEP_DISCARD or NODE_STEP_UNGUARD.
 */
export interface CheckpointStepRequestInput {
  'type'?: (_tallship_v1_NodeStepTypeInput);
  'copies'?: (_tallship_v1_CheckpointCopyInput)[];
  /**
   * This field and the next apply to the copies that lack their own.
   */
  'isRequired'?: (boolean);
  'freezeTimeoutMs'?: (number | string | Long);
  /**
   * For a `discard` step, the copies to delete. For an `unguard` step, the new value of the node's `unguarded_checkpoints`.
   */
  'names'?: (string)[];
  /**
   * The copies of earlier checkpoints that the new ones must not evict, because they have the data from before a failed release.
   */
  'spared'?: (string)[];
  /**
   * What the deploy stages on this node after the checkpoint. The new copies must leave room for that.
   */
  'staged'?: (_tallship_v1_RestoreItemInput)[];
}

/**
 * A step of a checkpoint. Its type is NODE_STEP_CHECK, NODE_STEP_KEEP, NODE_STEP_DISCARD or NODE_STEP_UNGUARD.
 */
export interface CheckpointStepRequest {
  'type': (_tallship_v1_NodeStepType);
  'copies': (_tallship_v1_CheckpointCopy)[];
  /**
   * This field and the next apply to the copies that lack their own.
   */
  'isRequired': (boolean);
  'freezeTimeoutMs': (number);
  /**
   * For a `discard` step, the copies to delete. For an `unguard` step, the new value of the node's `unguarded_checkpoints`.
   */
  'names': (string)[];
  /**
   * The copies of earlier checkpoints that the new ones must not evict, because they have the data from before a failed release.
   */
  'spared': (string)[];
  /**
   * What the deploy stages on this node after the checkpoint. The new copies must leave room for that.
   */
  'staged': (_tallship_v1_RestoreItem)[];
}
