// @ts-nocheck
// Original file: backups.proto

import type { BackupTargetInput as _tallship_v1_BackupTargetInput, BackupTarget as _tallship_v1_BackupTarget } from '../../tallship/v1/BackupTarget.ts';
import type { BackupRetentionInput as _tallship_v1_BackupRetentionInput, BackupRetention as _tallship_v1_BackupRetention } from '../../tallship/v1/BackupRetention.ts';
import type { BackupVerificationInput as _tallship_v1_BackupVerificationInput, BackupVerification as _tallship_v1_BackupVerification } from '../../tallship/v1/BackupVerification.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Stored, once per cluster, with the ID `backups`. It outlives `--off`, so that the key is not lost.
 */
export interface BackupConfigInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * Absent until a repository has passed the checks.
   */
  'target'?: (_tallship_v1_BackupTargetInput);
  /**
   * The repository's password and the state's key derive from it.
   */
  'recoveryKey'?: (string);
  /**
   * The ID that restic gave the repository.
   */
  'repositoryId'?: (string);
  /**
   * A cron expression, in UTC.
   */
  'schedule'?: (string);
  'retention'?: (_tallship_v1_BackupRetentionInput);
  /**
   * Why backups are off. While it is set, nothing writes to the repository.
   */
  'paused'?: (string);
  /**
   * The first scheduled time that has not had its run.
   */
  'nextRunAtMs'?: (number | string | Long);
  'prunedAtMs'?: (number | string | Long);
  'verification'?: (_tallship_v1_BackupVerificationInput);
  /**
   * How many runs of other clusters the repository had when it was last listed, apart from those that are stored here.
   */
  'unlistedRuns'?: (number);
}

/**
 * Stored, once per cluster, with the ID `backups`. It outlives `--off`, so that the key is not lost.
 */
export interface BackupConfig {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * Absent until a repository has passed the checks.
   */
  'target'?: (_tallship_v1_BackupTarget);
  /**
   * The repository's password and the state's key derive from it.
   */
  'recoveryKey': (string);
  /**
   * The ID that restic gave the repository.
   */
  'repositoryId': (string);
  /**
   * A cron expression, in UTC.
   */
  'schedule': (string);
  'retention': (_tallship_v1_BackupRetention);
  /**
   * Why backups are off. While it is set, nothing writes to the repository.
   */
  'paused': (string);
  /**
   * The first scheduled time that has not had its run.
   */
  'nextRunAtMs': (number);
  'prunedAtMs': (number);
  'verification'?: (_tallship_v1_BackupVerification);
  /**
   * How many runs of other clusters the repository had when it was last listed, apart from those that are stored here.
   */
  'unlistedRuns': (number);
}
