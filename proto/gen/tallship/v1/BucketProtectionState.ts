// @ts-nocheck
// Original file: backups.proto

export const BucketProtectionState = {
  BUCKET_UNKNOWN: 'BUCKET_UNKNOWN',
  BUCKET_PROTECTED: 'BUCKET_PROTECTED',
  BUCKET_UNPROTECTED: 'BUCKET_UNPROTECTED',
} as const;

export type BucketProtectionStateInput =
  | 'BUCKET_UNKNOWN'
  | 0
  | 'BUCKET_PROTECTED'
  | 1
  | 'BUCKET_UNPROTECTED'
  | 2

export type BucketProtectionState = typeof BucketProtectionState[keyof typeof BucketProtectionState]
