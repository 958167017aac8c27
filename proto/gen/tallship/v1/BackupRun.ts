// @ts-nocheck
// Original file: backups.proto

import type { BackupRunStateInput as _tallship_v1_BackupRunStateInput, BackupRunState as _tallship_v1_BackupRunState } from '../../tallship/v1/BackupRunState.ts';
import type { BackupItemInput as _tallship_v1_BackupItemInput, BackupItem as _tallship_v1_BackupItem } from '../../tallship/v1/BackupItem.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * One backup run, as a stored object. A finished run is also recorded in the repository, and that record is authoritative.
 */
export interface BackupRunInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'clusterId'?: (string);
  'state'?: (_tallship_v1_BackupRunStateInput);
  'startedAtMs'?: (number | string | Long);
  'finishedAtMs'?: (number | string | Long);
  'items'?: (_tallship_v1_BackupItemInput)[];
  /**
   * Why the run failed as a whole.
   */
  'error'?: (string);
  /**
   * Why old runs could not be removed after this run, if that failed.
   */
  'retentionError'?: (string);
  /**
   * The ID of the restic snapshot that holds this BackupRun as the run's manifest. Nothing can be restored from a run without a manifest.
   */
  'manifestId'?: (string);
  'isScheduled'?: (boolean);
  /**
   * How many times a leader has started this run.
   */
  'attempts'?: (number);
  /**
   * For a retry of a scheduled run: the IDs of the earlier runs for the same scheduled time, oldest first.
   */
  'retryOf'?: (string)[];
  /**
   * True if a user cancelled the run. `error` says so too.
   */
  'isCancelled'?: (boolean);
  /**
   * The only stack whose data the run saves. Absent for a run of the whole cluster.
   */
  'stack'?: (string);
  /**
   * The time by which the run is sorted among the others, if a wrong clock has given an earlier run a later `started_at_ms`.
   */
  'sortedAtMs'?: (number | string | Long);
}

/**
 * One backup run, as a stored object. A finished run is also recorded in the repository, and that record is authoritative.
 */
export interface BackupRun {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'clusterId': (string);
  'state': (_tallship_v1_BackupRunState);
  'startedAtMs': (number);
  'finishedAtMs': (number);
  'items': (_tallship_v1_BackupItem)[];
  /**
   * Why the run failed as a whole.
   */
  'error': (string);
  /**
   * Why old runs could not be removed after this run, if that failed.
   */
  'retentionError': (string);
  /**
   * The ID of the restic snapshot that holds this BackupRun as the run's manifest. Nothing can be restored from a run without a manifest.
   */
  'manifestId': (string);
  'isScheduled': (boolean);
  /**
   * How many times a leader has started this run.
   */
  'attempts': (number);
  /**
   * For a retry of a scheduled run: the IDs of the earlier runs for the same scheduled time, oldest first.
   */
  'retryOf': (string)[];
  /**
   * True if a user cancelled the run. `error` says so too.
   */
  'isCancelled'?: (boolean);
  /**
   * The only stack whose data the run saves. Absent for a run of the whole cluster.
   */
  'stack'?: (string);
  /**
   * The time by which the run is sorted among the others, if a wrong clock has given an earlier run a later `started_at_ms`.
   */
  'sortedAtMs'?: (number);
}
