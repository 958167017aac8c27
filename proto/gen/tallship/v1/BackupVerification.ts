// @ts-nocheck
// Original file: backups.proto

import type { Long } from '@grpc/proto-loader';

export interface BackupVerificationInput {
  'finishedAtMs'?: (number | string | Long);
  'runs'?: (number);
  'readPercent'?: (number);
  'errors'?: (string)[];
  /**
   * The IDs of the runs that are known to lack data.
   */
  'damagedRunIds'?: (string)[];
  /**
   * True if a complete backup has not repaired the damage.
   */
  'isLasting'?: (boolean);
  /**
   * The IDs of restic's pack files whose content has changed. The next backup takes them out of use.
   */
  'alteredPackIds'?: (string)[];
  /**
   * The damaged runs that the cluster has no record of, because their manifest is lost. RemoveBackup accepts these IDs too.
   */
  'unrecordedRunIds'?: (string)[];
}

export interface BackupVerification {
  'finishedAtMs': (number);
  'runs': (number);
  'readPercent': (number);
  'errors': (string)[];
  /**
   * The IDs of the runs that are known to lack data.
   */
  'damagedRunIds': (string)[];
  /**
   * True if a complete backup has not repaired the damage.
   */
  'isLasting'?: (boolean);
  /**
   * The IDs of restic's pack files whose content has changed. The next backup takes them out of use.
   */
  'alteredPackIds': (string)[];
  /**
   * The damaged runs that the cluster has no record of, because their manifest is lost. RemoveBackup accepts these IDs too.
   */
  'unrecordedRunIds': (string)[];
}
