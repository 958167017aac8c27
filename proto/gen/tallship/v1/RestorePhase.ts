// @ts-nocheck
// Original file: restores.proto

export const RestorePhase = {
  /**
   * Only in the answer to a dry run.
   */
  RESTORE_PLANNED: 'RESTORE_PLANNED',
  RESTORE_STAGING: 'RESTORE_STAGING',
  /**
   * No task may use the sources.
   */
  RESTORE_STOPPED: 'RESTORE_STOPPED',
  RESTORE_CREATING: 'RESTORE_CREATING',
  RESTORE_DONE: 'RESTORE_DONE',
  RESTORE_FAILED: 'RESTORE_FAILED',
} as const;

export type RestorePhaseInput =
  /**
   * Only in the answer to a dry run.
   */
  | 'RESTORE_PLANNED'
  | 0
  | 'RESTORE_STAGING'
  | 1
  /**
   * No task may use the sources.
   */
  | 'RESTORE_STOPPED'
  | 2
  | 'RESTORE_CREATING'
  | 3
  | 'RESTORE_DONE'
  | 4
  | 'RESTORE_FAILED'
  | 5

export type RestorePhase = typeof RestorePhase[keyof typeof RestorePhase]
