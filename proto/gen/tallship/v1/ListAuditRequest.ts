// @ts-nocheck
// Original file: audit.proto

import type { Long } from '@grpc/proto-loader';

export interface ListAuditRequestInput {
  'sinceMs'?: (number | string | Long);
  /**
   * 0: no limit.
   */
  'untilMs'?: (number | string | Long);
}

export interface ListAuditRequest {
  'sinceMs': (number);
  /**
   * 0: no limit.
   */
  'untilMs': (number);
}
