// @ts-nocheck
// Original file: replication.proto

export const CleanupAction = {
  CLEANUP_DELETE_SNAPSHOTS: 'CLEANUP_DELETE_SNAPSHOTS',
  /**
   * Renames the node's volume.
   */
  CLEANUP_KEEP_VOLUME: 'CLEANUP_KEEP_VOLUME',
  /**
   * Turns a standby copy that has data which the owner lacks into a volume.
   */
  CLEANUP_KEEP_SNAPSHOT: 'CLEANUP_KEEP_SNAPSHOT',
} as const;

export type CleanupActionInput =
  | 'CLEANUP_DELETE_SNAPSHOTS'
  | 0
  /**
   * Renames the node's volume.
   */
  | 'CLEANUP_KEEP_VOLUME'
  | 1
  /**
   * Turns a standby copy that has data which the owner lacks into a volume.
   */
  | 'CLEANUP_KEEP_SNAPSHOT'
  | 2

export type CleanupAction = typeof CleanupAction[keyof typeof CleanupAction]
