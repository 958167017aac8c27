// @ts-nocheck
// Original file: backups.proto

import type { BackupRetentionInput as _tallship_v1_BackupRetentionInput, BackupRetention as _tallship_v1_BackupRetention } from '../../tallship/v1/BackupRetention.ts';
import type { BackupVerificationInput as _tallship_v1_BackupVerificationInput, BackupVerification as _tallship_v1_BackupVerification } from '../../tallship/v1/BackupVerification.ts';
import type { BackupRunInput as _tallship_v1_BackupRunInput, BackupRun as _tallship_v1_BackupRun } from '../../tallship/v1/BackupRun.ts';
import type { BackupCheckScheduleInput as _tallship_v1_BackupCheckScheduleInput, BackupCheckSchedule as _tallship_v1_BackupCheckSchedule } from '../../tallship/v1/BackupCheckSchedule.ts';
import type { RehearsalStacksInput as _tallship_v1_RehearsalStacksInput, RehearsalStacks as _tallship_v1_RehearsalStacks } from '../../tallship/v1/RehearsalStacks.ts';
import type { RehearsalInput as _tallship_v1_RehearsalInput, Rehearsal as _tallship_v1_Rehearsal } from '../../tallship/v1/Rehearsal.ts';
import type { RehearsalCopyInput as _tallship_v1_RehearsalCopyInput, RehearsalCopy as _tallship_v1_RehearsalCopy } from '../../tallship/v1/RehearsalCopy.ts';
import type { BucketProtectionInput as _tallship_v1_BucketProtectionInput, BucketProtection as _tallship_v1_BucketProtection } from '../../tallship/v1/BucketProtection.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The backup configuration and runs, for clients. It contains no keys or credentials.
 */
export interface BackupOverviewInput {
  /**
   * The repository's address, as `tsctl backup configure` takes it. Empty if none is configured.
   */
  'repository'?: (string);
  /**
   * If the repository is a directory on one node, the hostname of the node that serves it to the others.
   */
  'servedBy'?: (string);
  'schedule'?: (string);
  'retention'?: (_tallship_v1_BackupRetentionInput);
  'paused'?: (string);
  'nextRunAtMs'?: (number | string | Long);
  'verification'?: (_tallship_v1_BackupVerificationInput);
  /**
   * The backup runs, newest first.
   */
  'runs'?: (_tallship_v1_BackupRunInput)[];
  /**
   * The number of other clusters' runs in the repository that `runs` leaves out; see BackupConfig.unlisted_runs.
   */
  'unlistedRuns'?: (number);
  /**
   * This field and the following ones are those of BackupConfig.
   */
  'verifySchedule'?: (_tallship_v1_BackupCheckScheduleInput);
  'rehearseSchedule'?: (_tallship_v1_BackupCheckScheduleInput);
  'rehearseStacks'?: (_tallship_v1_RehearsalStacksInput);
  'rehearsal'?: (_tallship_v1_RehearsalInput);
  'lastRehearsal'?: (_tallship_v1_RehearsalInput);
  'rehearsalCopy'?: (_tallship_v1_RehearsalCopyInput);
  /**
   * True if the node that had the repository's directory was removed. `served_by` is then its ID.
   */
  'isServerRemoved'?: (boolean);
  'protection'?: (_tallship_v1_BucketProtectionInput);
}

/**
 * The backup configuration and runs, for clients. It contains no keys or credentials.
 */
export interface BackupOverview {
  /**
   * The repository's address, as `tsctl backup configure` takes it. Empty if none is configured.
   */
  'repository': (string);
  /**
   * If the repository is a directory on one node, the hostname of the node that serves it to the others.
   */
  'servedBy': (string);
  'schedule': (string);
  'retention': (_tallship_v1_BackupRetention);
  'paused': (string);
  'nextRunAtMs': (number);
  'verification'?: (_tallship_v1_BackupVerification);
  /**
   * The backup runs, newest first.
   */
  'runs': (_tallship_v1_BackupRun)[];
  /**
   * The number of other clusters' runs in the repository that `runs` leaves out; see BackupConfig.unlisted_runs.
   */
  'unlistedRuns': (number);
  /**
   * This field and the following ones are those of BackupConfig.
   */
  'verifySchedule'?: (_tallship_v1_BackupCheckSchedule);
  'rehearseSchedule'?: (_tallship_v1_BackupCheckSchedule);
  'rehearseStacks'?: (_tallship_v1_RehearsalStacks);
  'rehearsal'?: (_tallship_v1_Rehearsal);
  'lastRehearsal'?: (_tallship_v1_Rehearsal);
  'rehearsalCopy'?: (_tallship_v1_RehearsalCopy);
  /**
   * True if the node that had the repository's directory was removed. `served_by` is then its ID.
   */
  'isServerRemoved'?: (boolean);
  'protection'?: (_tallship_v1_BucketProtection);
}
