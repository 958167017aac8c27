// @ts-nocheck
// Original file: data-changes.proto

export const RestoreOrigin = {
  ORIGIN_FILES: 'ORIGIN_FILES',
  ORIGIN_DUMP: 'ORIGIN_DUMP',
  ORIGIN_KEPT: 'ORIGIN_KEPT',
  /**
   * The node's stale copy becomes the current one again.
   */
  ORIGIN_STALE: 'ORIGIN_STALE',
  ORIGIN_CHECKPOINT: 'ORIGIN_CHECKPOINT',
  /**
   * The data is copied from another volume or directory, which stays as it is.
   */
  ORIGIN_COPY: 'ORIGIN_COPY',
  /**
   * The data is dumped by one image and loaded by another; see DataUpgrade.
   */
  ORIGIN_UPGRADE: 'ORIGIN_UPGRADE',
  /**
   * Like ORIGIN_KEPT, but the data is copied, and also stays where it was set aside. If `from` is the item's own source, the
   * copy takes its place, and the original is set aside.
   */
  ORIGIN_KEPT_COPY: 'ORIGIN_KEPT_COPY',
} as const;

export type RestoreOriginInput =
  | 'ORIGIN_FILES'
  | 0
  | 'ORIGIN_DUMP'
  | 1
  | 'ORIGIN_KEPT'
  | 2
  /**
   * The node's stale copy becomes the current one again.
   */
  | 'ORIGIN_STALE'
  | 3
  | 'ORIGIN_CHECKPOINT'
  | 4
  /**
   * The data is copied from another volume or directory, which stays as it is.
   */
  | 'ORIGIN_COPY'
  | 5
  /**
   * The data is dumped by one image and loaded by another; see DataUpgrade.
   */
  | 'ORIGIN_UPGRADE'
  | 6
  /**
   * Like ORIGIN_KEPT, but the data is copied, and also stays where it was set aside. If `from` is the item's own source, the
   * copy takes its place, and the original is set aside.
   */
  | 'ORIGIN_KEPT_COPY'
  | 7

export type RestoreOrigin = typeof RestoreOrigin[keyof typeof RestoreOrigin]
