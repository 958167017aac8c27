// @ts-nocheck
// Original file: notifications.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The log lines that some tasks have written since a time.
 */
export interface LogScopeInput {
  'taskIds'?: (string)[];
  'sinceMs'?: (number | string | Long);
}

/**
 * The log lines that some tasks have written since a time.
 */
export interface LogScope {
  'taskIds': (string)[];
  'sinceMs': (number);
}
