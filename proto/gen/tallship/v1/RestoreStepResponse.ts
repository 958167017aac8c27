// @ts-nocheck
// Original file: node-steps.proto

import type { BackupRunInput as _tallship_v1_BackupRunInput, BackupRun as _tallship_v1_BackupRun } from '../../tallship/v1/BackupRun.ts';

export interface RestoreStepResponseInput {
  /**
   * Of `runs`.
   */
  'hasRepository'?: (boolean);
  'runs'?: (_tallship_v1_BackupRunInput)[];
  /**
   * Of `state`: a SnapshotRecord in base64, without tasks.
   */
  'state'?: (string);
  /**
   * Of `clear`.
   */
  'path'?: (string);
  /**
   * Of `swap`: see RestoreItem.kept.
   */
  'kept'?: (string);
}

export interface RestoreStepResponse {
  /**
   * Of `runs`.
   */
  'hasRepository': (boolean);
  'runs': (_tallship_v1_BackupRun)[];
  /**
   * Of `state`: a SnapshotRecord in base64, without tasks.
   */
  'state': (string);
  /**
   * Of `clear`.
   */
  'path': (string);
  /**
   * Of `swap`: see RestoreItem.kept.
   */
  'kept': (string);
}
