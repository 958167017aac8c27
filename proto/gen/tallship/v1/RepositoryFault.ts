// @ts-nocheck
// Original file: backups.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Why the backup repository cannot be opened. It is stored so that a new leader keeps reporting it.
 */
export interface RepositoryFaultInput {
  'error'?: (string);
  /**
   * When the failure was confirmed.
   */
  'sinceMs'?: (number | string | Long);
}

/**
 * Why the backup repository cannot be opened. It is stored so that a new leader keeps reporting it.
 */
export interface RepositoryFault {
  'error': (string);
  /**
   * When the failure was confirmed.
   */
  'sinceMs': (number);
}
