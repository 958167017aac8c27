// @ts-nocheck
// Original file: canary.proto

import type { Long } from '@grpc/proto-loader';

export interface RequestCountsInput {
  'requests'?: (number | string | Long);
  /**
   * Answered with a 5xx status, or not answered.
   */
  'errors'?: (number | string | Long);
}

export interface RequestCounts {
  'requests': (number);
  /**
   * Answered with a 5xx status, or not answered.
   */
  'errors': (number);
}
