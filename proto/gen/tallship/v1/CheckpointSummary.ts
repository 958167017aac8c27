// @ts-nocheck
// Original file: checkpoints.proto

import type { CheckpointPartInput as _tallship_v1_CheckpointPartInput, CheckpointPart as _tallship_v1_CheckpointPart } from '../../tallship/v1/CheckpointPart.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * What a rollback with data would restore. It is derived for clients, and never stored.
 */
export interface CheckpointSummaryInput {
  /**
   * The earliest time from which the rollback discards writes.
   */
  'takenAtMs'?: (number | string | Long);
  /**
   * When the first of its copies is deleted. Absent if none of them expires.
   */
  'expiresAtMs'?: (number | string | Long);
  'parts'?: (_tallship_v1_CheckpointPartInput)[];
  /**
   * A sentence for each volume or directory that later revisions may have changed, and that the rollback would leave as it is.
   */
  'warnings'?: (string)[];
  /**
   * True if the checkpoint lacks data that later revisions may have changed.
   */
  'isPartial'?: (boolean);
}

/**
 * What a rollback with data would restore. It is derived for clients, and never stored.
 */
export interface CheckpointSummary {
  /**
   * The earliest time from which the rollback discards writes.
   */
  'takenAtMs': (number);
  /**
   * When the first of its copies is deleted. Absent if none of them expires.
   */
  'expiresAtMs'?: (number);
  'parts': (_tallship_v1_CheckpointPart)[];
  /**
   * A sentence for each volume or directory that later revisions may have changed, and that the rollback would leave as it is.
   */
  'warnings': (string)[];
  /**
   * True if the checkpoint lacks data that later revisions may have changed.
   */
  'isPartial'?: (boolean);
}
