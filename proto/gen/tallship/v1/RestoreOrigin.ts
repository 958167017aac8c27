// @ts-nocheck
// Original file: restores.proto

export const RestoreOrigin = {
  ORIGIN_FILES: 'ORIGIN_FILES',
  ORIGIN_DUMP: 'ORIGIN_DUMP',
  ORIGIN_KEPT: 'ORIGIN_KEPT',
  /**
   * The node's stale copy becomes the current one again.
   */
  ORIGIN_STALE: 'ORIGIN_STALE',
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

export type RestoreOrigin = typeof RestoreOrigin[keyof typeof RestoreOrigin]
