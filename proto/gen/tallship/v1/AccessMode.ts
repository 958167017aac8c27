// @ts-nocheck
// Original file: volumes.proto

export const AccessMode = {
  ACCESS_UNKNOWN: 'ACCESS_UNKNOWN',
  /**
   * All services that mount the volume need the same copy.
   */
  ACCESS_SINGLE_COPY: 'ACCESS_SINGLE_COPY',
  ACCESS_COPY_PER_NODE: 'ACCESS_COPY_PER_NODE',
} as const;

export type AccessModeInput =
  | 'ACCESS_UNKNOWN'
  | 0
  /**
   * All services that mount the volume need the same copy.
   */
  | 'ACCESS_SINGLE_COPY'
  | 1
  | 'ACCESS_COPY_PER_NODE'
  | 2

export type AccessMode = typeof AccessMode[keyof typeof AccessMode]
