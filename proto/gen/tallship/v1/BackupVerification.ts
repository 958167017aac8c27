// @ts-nocheck
// Original file: backups.proto

import type { Long } from '@grpc/proto-loader';

export interface BackupVerificationInput {
  'finishedAtMs'?: (number | string | Long);
  'runs'?: (number);
  'readPercent'?: (number);
  'errors'?: (string)[];
}

export interface BackupVerification {
  'finishedAtMs': (number);
  'runs': (number);
  'readPercent': (number);
  'errors': (string)[];
}
