// @ts-nocheck
// Original file: node-steps.proto

import type { NodeStepTypeInput as _tallship_v1_NodeStepTypeInput, NodeStepType as _tallship_v1_NodeStepType } from '../../tallship/v1/NodeStepType.ts';
import type { VolumeGenerationInput as _tallship_v1_VolumeGenerationInput, VolumeGeneration as _tallship_v1_VolumeGeneration } from '../../tallship/v1/VolumeGeneration.ts';

export interface ReplicationStepRequestInput {
  'type'?: (_tallship_v1_NodeStepTypeInput);
  'names'?: (string)[];
  'volume'?: (_tallship_v1_VolumeGenerationInput);
  'volumes'?: (_tallship_v1_VolumeGenerationInput)[];
  'isFinal'?: (boolean);
  /**
   * Of a new snapshot. It is never used twice, and has at most 64 letters, digits, `-` and `_`.
   */
  'id'?: (string);
  'snapshot'?: (string);
  /**
   * Both nodes must have this snapshot. Only the difference travels.
   */
  'parent'?: (string);
  /**
   * The same in every attempt.
   */
  'keepAs'?: (string);
  'keep'?: (string)[];
  /**
   * For `inspect`: syncs the pool, and reports `twin`.
   */
  'withTwin'?: (boolean);
}

export interface ReplicationStepRequest {
  'type': (_tallship_v1_NodeStepType);
  'names': (string)[];
  'volume': (_tallship_v1_VolumeGeneration);
  'volumes': (_tallship_v1_VolumeGeneration)[];
  'isFinal'?: (boolean);
  /**
   * Of a new snapshot. It is never used twice, and has at most 64 letters, digits, `-` and `_`.
   */
  'id': (string);
  'snapshot': (string);
  /**
   * Both nodes must have this snapshot. Only the difference travels.
   */
  'parent'?: (string);
  /**
   * The same in every attempt.
   */
  'keepAs': (string);
  'keep': (string)[];
  /**
   * For `inspect`: syncs the pool, and reports `twin`.
   */
  'withTwin'?: (boolean);
}
