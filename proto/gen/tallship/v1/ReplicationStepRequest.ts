// @ts-nocheck
// Original file: node-steps.proto

import type { NodeStepTypeInput as _tallship_v1_NodeStepTypeInput, NodeStepType as _tallship_v1_NodeStepType } from '../../tallship/v1/NodeStepType.ts';
import type { VolumeGenerationInput as _tallship_v1_VolumeGenerationInput, VolumeGeneration as _tallship_v1_VolumeGeneration } from '../../tallship/v1/VolumeGeneration.ts';

export interface ReplicationStepRequestInput {
  'type'?: (_tallship_v1_NodeStepTypeInput);
  /**
   * The volumes to inspect, or for `drop` the checkpoints to delete.
   */
  'names'?: (string)[];
  'volume'?: (_tallship_v1_VolumeGenerationInput);
  'volumes'?: (_tallship_v1_VolumeGenerationInput)[];
  'isFinal'?: (boolean);
  /**
   * The ID of the snapshot to take. An ID is never used twice, and has at most 64 letters, digits, `-` and `_`.
   * For `serve` and `load`, the checkpoint's name.
   */
  'id'?: (string);
  'snapshot'?: (string);
  /**
   * The parent snapshot for an incremental transfer. Both nodes must have it, and only the difference from it is sent.
   */
  'parent'?: (string);
  /**
   * The name of the volume in which replaced data is kept. It is the same in every attempt of the step.
   */
  'keepAs'?: (string);
  'keep'?: (string)[];
  /**
   * If true, an `inspect` step also syncs the pool and reports `ReplicaReport.twin`.
   */
  'withTwin'?: (boolean);
  /**
   * If true, a `snapshot` step freezes no container. If it would have to, it takes no snapshot and answers with `needs_freeze`.
   */
  'withoutFreeze'?: (boolean);
}

export interface ReplicationStepRequest {
  'type': (_tallship_v1_NodeStepType);
  /**
   * The volumes to inspect, or for `drop` the checkpoints to delete.
   */
  'names': (string)[];
  'volume': (_tallship_v1_VolumeGeneration);
  'volumes': (_tallship_v1_VolumeGeneration)[];
  'isFinal'?: (boolean);
  /**
   * The ID of the snapshot to take. An ID is never used twice, and has at most 64 letters, digits, `-` and `_`.
   * For `serve` and `load`, the checkpoint's name.
   */
  'id': (string);
  'snapshot': (string);
  /**
   * The parent snapshot for an incremental transfer. Both nodes must have it, and only the difference from it is sent.
   */
  'parent'?: (string);
  /**
   * The name of the volume in which replaced data is kept. It is the same in every attempt of the step.
   */
  'keepAs': (string);
  'keep': (string)[];
  /**
   * If true, an `inspect` step also syncs the pool and reports `ReplicaReport.twin`.
   */
  'withTwin'?: (boolean);
  /**
   * If true, a `snapshot` step freezes no container. If it would have to, it takes no snapshot and answers with `needs_freeze`.
   */
  'withoutFreeze'?: (boolean);
}
