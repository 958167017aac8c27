// @ts-nocheck
// Original file: backups.proto

import type { BackupTargetInput as _tallship_v1_BackupTargetInput, BackupTarget as _tallship_v1_BackupTarget } from '../../tallship/v1/BackupTarget.ts';
import type { BackupRetentionInput as _tallship_v1_BackupRetentionInput, BackupRetention as _tallship_v1_BackupRetention } from '../../tallship/v1/BackupRetention.ts';
import type { BackupVerificationInput as _tallship_v1_BackupVerificationInput, BackupVerification as _tallship_v1_BackupVerification } from '../../tallship/v1/BackupVerification.ts';
import type { RepositoryFaultInput as _tallship_v1_RepositoryFaultInput, RepositoryFault as _tallship_v1_RepositoryFault } from '../../tallship/v1/RepositoryFault.ts';
import type { BackupCheckScheduleInput as _tallship_v1_BackupCheckScheduleInput, BackupCheckSchedule as _tallship_v1_BackupCheckSchedule } from '../../tallship/v1/BackupCheckSchedule.ts';
import type { RehearsalStacksInput as _tallship_v1_RehearsalStacksInput, RehearsalStacks as _tallship_v1_RehearsalStacks } from '../../tallship/v1/RehearsalStacks.ts';
import type { RehearsalInput as _tallship_v1_RehearsalInput, Rehearsal as _tallship_v1_Rehearsal } from '../../tallship/v1/Rehearsal.ts';
import type { RehearsalCopyInput as _tallship_v1_RehearsalCopyInput, RehearsalCopy as _tallship_v1_RehearsalCopy } from '../../tallship/v1/RehearsalCopy.ts';
import type { BucketProtectionInput as _tallship_v1_BucketProtectionInput, BucketProtection as _tallship_v1_BucketProtection } from '../../tallship/v1/BucketProtection.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The cluster's backup configuration, stored once with the ID `backups`. It is kept when backups are turned off with `--off`, so that the
 * recovery key is not lost.
 */
export interface BackupConfigInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * The backup repository. Absent until a repository has passed the checks.
   */
  'target'?: (_tallship_v1_BackupTargetInput);
  /**
   * The key from which the repository's password and the key for the cluster's state are derived.
   */
  'recoveryKey'?: (string);
  /**
   * The ID that restic gave the repository.
   */
  'repositoryId'?: (string);
  /**
   * When backups run, as a cron expression in UTC.
   */
  'schedule'?: (string);
  'retention'?: (_tallship_v1_BackupRetentionInput);
  /**
   * Why backups are off, or empty if they are on. While it is set, nothing writes to the repository.
   */
  'paused'?: (string);
  /**
   * The earliest scheduled time for which no run has been started yet.
   */
  'nextRunAtMs'?: (number | string | Long);
  'prunedAtMs'?: (number | string | Long);
  'verification'?: (_tallship_v1_BackupVerificationInput);
  /**
   * The number of other clusters' runs that the repository had when it was last listed, not counting runs that this cluster has stored.
   */
  'unlistedRuns'?: (number);
  /**
   * Set from the time that a failure to open the repository is confirmed until a test or a backup succeeds.
   */
  'fault'?: (_tallship_v1_RepositoryFaultInput);
  /**
   * True from the start of a repair of the repository's index until the verification that follows it.
   */
  'needsVerification'?: (boolean);
  /**
   * Absent if the repository is not verified on a schedule.
   */
  'verifySchedule'?: (_tallship_v1_BackupCheckScheduleInput);
  /**
   * Absent if restores are not rehearsed on a schedule.
   */
  'rehearseSchedule'?: (_tallship_v1_BackupCheckScheduleInput);
  /**
   * The stacks to rehearse. If it is absent or empty, all stacks with data are rehearsed.
   */
  'rehearseStacks'?: (_tallship_v1_RehearsalStacksInput);
  /**
   * The rehearsal that is in progress.
   */
  'rehearsal'?: (_tallship_v1_RehearsalInput);
  'lastRehearsal'?: (_tallship_v1_RehearsalInput);
  /**
   * Set before the first object of a rehearsal's copy is created, and until the last one is removed.
   */
  'rehearsalCopy'?: (_tallship_v1_RehearsalCopyInput);
  /**
   * The result of the last test of an S3 repository's bucket. Absent for other repositories.
   */
  'protection'?: (_tallship_v1_BucketProtectionInput);
}

/**
 * The cluster's backup configuration, stored once with the ID `backups`. It is kept when backups are turned off with `--off`, so that the
 * recovery key is not lost.
 */
export interface BackupConfig {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * The backup repository. Absent until a repository has passed the checks.
   */
  'target'?: (_tallship_v1_BackupTarget);
  /**
   * The key from which the repository's password and the key for the cluster's state are derived.
   */
  'recoveryKey': (string);
  /**
   * The ID that restic gave the repository.
   */
  'repositoryId': (string);
  /**
   * When backups run, as a cron expression in UTC.
   */
  'schedule': (string);
  'retention': (_tallship_v1_BackupRetention);
  /**
   * Why backups are off, or empty if they are on. While it is set, nothing writes to the repository.
   */
  'paused': (string);
  /**
   * The earliest scheduled time for which no run has been started yet.
   */
  'nextRunAtMs': (number);
  'prunedAtMs': (number);
  'verification'?: (_tallship_v1_BackupVerification);
  /**
   * The number of other clusters' runs that the repository had when it was last listed, not counting runs that this cluster has stored.
   */
  'unlistedRuns': (number);
  /**
   * Set from the time that a failure to open the repository is confirmed until a test or a backup succeeds.
   */
  'fault'?: (_tallship_v1_RepositoryFault);
  /**
   * True from the start of a repair of the repository's index until the verification that follows it.
   */
  'needsVerification'?: (boolean);
  /**
   * Absent if the repository is not verified on a schedule.
   */
  'verifySchedule'?: (_tallship_v1_BackupCheckSchedule);
  /**
   * Absent if restores are not rehearsed on a schedule.
   */
  'rehearseSchedule'?: (_tallship_v1_BackupCheckSchedule);
  /**
   * The stacks to rehearse. If it is absent or empty, all stacks with data are rehearsed.
   */
  'rehearseStacks'?: (_tallship_v1_RehearsalStacks);
  /**
   * The rehearsal that is in progress.
   */
  'rehearsal'?: (_tallship_v1_Rehearsal);
  'lastRehearsal'?: (_tallship_v1_Rehearsal);
  /**
   * Set before the first object of a rehearsal's copy is created, and until the last one is removed.
   */
  'rehearsalCopy'?: (_tallship_v1_RehearsalCopy);
  /**
   * The result of the last test of an S3 repository's bucket. Absent for other repositories.
   */
  'protection'?: (_tallship_v1_BucketProtection);
}
