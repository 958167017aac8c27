// @ts-nocheck
// Original file: protection.proto

import type { Long } from '@grpc/proto-loader';

export interface DataBackupInput {
  /**
   * The ID of the BackupRun.
   */
  'id'?: (string);
  'capturedAtMs'?: (number | string | Long);
}

export interface DataBackup {
  /**
   * The ID of the BackupRun.
   */
  'id': (string);
  'capturedAtMs': (number);
}
