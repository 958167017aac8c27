// @ts-nocheck
// Original file: autoscale.proto

import type { Long } from '@grpc/proto-loader';

/**
 * It holds no current measurement, so that a steady service causes no writes.
 */
export interface AutoscaleStatusInput {
  /**
   * What the autoscaler has just done or is doing, or why it cannot follow the load.
   */
  'message'?: (string);
  /**
   * It cannot follow the load.
   */
  'limited'?: (boolean);
  /**
   * Its last change of the count, with the reason; empty before the first.
   */
  'lastChange'?: (string);
  'lastChangeAtMs'?: (number | string | Long);
}

/**
 * It holds no current measurement, so that a steady service causes no writes.
 */
export interface AutoscaleStatus {
  /**
   * What the autoscaler has just done or is doing, or why it cannot follow the load.
   */
  'message': (string);
  /**
   * It cannot follow the load.
   */
  'limited': (boolean);
  /**
   * Its last change of the count, with the reason; empty before the first.
   */
  'lastChange': (string);
  'lastChangeAtMs': (number);
}
