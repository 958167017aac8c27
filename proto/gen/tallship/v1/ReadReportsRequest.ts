// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Selects the reports that overlap a time range.
 */
export interface ReadReportsRequestInput {
  /**
   * 0 selects only the latest report of each node, which is old if the node is unreachable.
   */
  'sinceMs'?: (number | string | Long);
  /**
   * 0 for no limit.
   */
  'untilMs'?: (number | string | Long);
  'follow'?: (boolean);
  /**
   * The client can read `packed_reports`.
   */
  'acceptsPacked'?: (boolean);
}

/**
 * Selects the reports that overlap a time range.
 */
export interface ReadReportsRequest {
  /**
   * 0 selects only the latest report of each node, which is old if the node is unreachable.
   */
  'sinceMs': (number);
  /**
   * 0 for no limit.
   */
  'untilMs': (number);
  'follow': (boolean);
  /**
   * The client can read `packed_reports`.
   */
  'acceptsPacked'?: (boolean);
}
