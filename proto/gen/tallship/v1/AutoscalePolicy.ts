// @ts-nocheck
// Original file: autoscale.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The label `tallship.autoscale`.
 */
export interface AutoscalePolicyInput {
  'min'?: (number);
  'max'?: (number);
  /**
   * The targets for the average replica; 0 for none. A percentage is of the reservation, or else the limit, or else one CPU.
   */
  'cpuPercent'?: (number | string);
  'memoryPercent'?: (number | string);
  'requestsPerSecond'?: (number | string);
  /**
   * The count falls only to the highest that the load has needed in this time.
   */
  'windowMs'?: (number | string | Long);
}

/**
 * The label `tallship.autoscale`.
 */
export interface AutoscalePolicy {
  'min': (number);
  'max': (number);
  /**
   * The targets for the average replica; 0 for none. A percentage is of the reservation, or else the limit, or else one CPU.
   */
  'cpuPercent': (number);
  'memoryPercent': (number);
  'requestsPerSecond': (number);
  /**
   * The count falls only to the highest that the load has needed in this time.
   */
  'windowMs': (number);
}
