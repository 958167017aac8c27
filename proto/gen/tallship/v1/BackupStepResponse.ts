// @ts-nocheck
// Original file: node-steps.proto

import type { BackupItemInput as _tallship_v1_BackupItemInput, BackupItem as _tallship_v1_BackupItem } from '../../tallship/v1/BackupItem.ts';
import type { BackupRunInput as _tallship_v1_BackupRunInput, BackupRun as _tallship_v1_BackupRun } from '../../tallship/v1/BackupRun.ts';

export interface BackupStepResponseInput {
  /**
   * Of `init` and `check`.
   */
  'repositoryId'?: (string);
  /**
   * Of `init`: `opened`, `created`, `missing`, or `foreign` for a repository with another key.
   */
  'found'?: (string);
  /**
   * Of `prepare`.
   */
  'digests'?: (string)[];
  /**
   * Of `save`.
   */
  'items'?: (_tallship_v1_BackupItemInput)[];
  /**
   * Of `commit` and `list`.
   */
  'runs'?: (_tallship_v1_BackupRunInput)[];
  /**
   * Of `list`: all of them.
   */
  'manifestIds'?: (string)[];
  /**
   * Of `verify`.
   */
  'errors'?: (string)[];
  /**
   * Of `probe`: `missing`, `separate` or `marked`.
   */
  'directory'?: (string);
  /**
   * Of `probe`: the directory is on the file system of the agent's state.
   */
  'isOnStateDisk'?: (boolean);
}

export interface BackupStepResponse {
  /**
   * Of `init` and `check`.
   */
  'repositoryId'?: (string);
  /**
   * Of `init`: `opened`, `created`, `missing`, or `foreign` for a repository with another key.
   */
  'found'?: (string);
  /**
   * Of `prepare`.
   */
  'digests': (string)[];
  /**
   * Of `save`.
   */
  'items': (_tallship_v1_BackupItem)[];
  /**
   * Of `commit` and `list`.
   */
  'runs': (_tallship_v1_BackupRun)[];
  /**
   * Of `list`: all of them.
   */
  'manifestIds': (string)[];
  /**
   * Of `verify`.
   */
  'errors': (string)[];
  /**
   * Of `probe`: `missing`, `separate` or `marked`.
   */
  'directory'?: (string);
  /**
   * Of `probe`: the directory is on the file system of the agent's state.
   */
  'isOnStateDisk': (boolean);
}
