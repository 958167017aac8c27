// @ts-nocheck
// Original file: backups.proto

export const BackupRunState = {
  BACKUP_QUEUED: 'BACKUP_QUEUED',
  BACKUP_RUNNING: 'BACKUP_RUNNING',
  BACKUP_COMPLETE: 'BACKUP_COMPLETE',
  /**
   * Some items failed. The others can be restored.
   */
  BACKUP_PARTIAL: 'BACKUP_PARTIAL',
  BACKUP_FAILED: 'BACKUP_FAILED',
} as const;

export type BackupRunStateInput =
  | 'BACKUP_QUEUED'
  | 0
  | 'BACKUP_RUNNING'
  | 1
  | 'BACKUP_COMPLETE'
  | 2
  /**
   * Some items failed. The others can be restored.
   */
  | 'BACKUP_PARTIAL'
  | 3
  | 'BACKUP_FAILED'
  | 4

export type BackupRunState = typeof BackupRunState[keyof typeof BackupRunState]
