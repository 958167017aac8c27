// @ts-nocheck
// Original file: backups.proto

import type { BackupRetentionInput as _tallship_v1_BackupRetentionInput, BackupRetention as _tallship_v1_BackupRetention } from '../../tallship/v1/BackupRetention.ts';
import type { BackupVerificationInput as _tallship_v1_BackupVerificationInput, BackupVerification as _tallship_v1_BackupVerification } from '../../tallship/v1/BackupVerification.ts';
import type { BackupRunInput as _tallship_v1_BackupRunInput, BackupRun as _tallship_v1_BackupRun } from '../../tallship/v1/BackupRun.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Holds no secret.
 */
export interface BackupOverviewInput {
  /**
   * The target as `tsctl backup configure` takes it. Empty if there is none.
   */
  'repository'?: (string);
  /**
   * The hostname of the node that serves a directory.
   */
  'servedBy'?: (string);
  'schedule'?: (string);
  'retention'?: (_tallship_v1_BackupRetentionInput);
  'paused'?: (string);
  'nextRunAtMs'?: (number | string | Long);
  'verification'?: (_tallship_v1_BackupVerificationInput);
  /**
   * Newest first.
   */
  'runs'?: (_tallship_v1_BackupRunInput)[];
  /**
   * See BackupConfig.
   */
  'unlistedRuns'?: (number);
}

/**
 * Holds no secret.
 */
export interface BackupOverview {
  /**
   * The target as `tsctl backup configure` takes it. Empty if there is none.
   */
  'repository': (string);
  /**
   * The hostname of the node that serves a directory.
   */
  'servedBy': (string);
  'schedule': (string);
  'retention': (_tallship_v1_BackupRetention);
  'paused': (string);
  'nextRunAtMs': (number);
  'verification'?: (_tallship_v1_BackupVerification);
  /**
   * Newest first.
   */
  'runs': (_tallship_v1_BackupRun)[];
  /**
   * See BackupConfig.
   */
  'unlistedRuns': (number);
}
