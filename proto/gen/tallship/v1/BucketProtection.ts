// @ts-nocheck
// Original file: backups.proto

import type { BucketProtectionStateInput as _tallship_v1_BucketProtectionStateInput, BucketProtectionState as _tallship_v1_BucketProtectionState } from '../../tallship/v1/BucketProtectionState.ts';

/**
 * Whether a bucket keeps the repository's history even against the access key that every node receives.
 */
export interface BucketProtectionInput {
  'state'?: (_tallship_v1_BucketProtectionStateInput);
  /**
   * For display: how the key could destroy the history, or what could not be found out. Empty if the bucket is protected.
   */
  'reason'?: (string);
  /**
   * How long a protected bucket keeps a deleted or overwritten file. Absent if no lifecycle rule limits that.
   */
  'historyDays'?: (number);
}

/**
 * Whether a bucket keeps the repository's history even against the access key that every node receives.
 */
export interface BucketProtection {
  'state': (_tallship_v1_BucketProtectionState);
  /**
   * For display: how the key could destroy the history, or what could not be found out. Empty if the bucket is protected.
   */
  'reason': (string);
  /**
   * How long a protected bucket keeps a deleted or overwritten file. Absent if no lifecycle rule limits that.
   */
  'historyDays'?: (number);
}
