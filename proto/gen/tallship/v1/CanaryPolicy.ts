// @ts-nocheck
// Original file: canary.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A release first gets this share of the requests, for this long.
 */
export interface CanaryPolicyInput {
  'percent'?: (number);
  'durationMs'?: (number | string | Long);
}

/**
 * A release first gets this share of the requests, for this long.
 */
export interface CanaryPolicy {
  'percent': (number);
  'durationMs': (number);
}
