// @ts-nocheck
// Original file: canary.proto

import type { RequestCountsInput as _tallship_v1_RequestCountsInput, RequestCounts as _tallship_v1_RequestCounts } from '../../tallship/v1/RequestCounts.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The request counts of a `ReleaseBaseline`, and the release that they stand for.
 */
export interface ReleaseRequestsInput {
  'requests'?: (_tallship_v1_RequestCountsInput);
  'periodMs'?: (number | string | Long);
  /**
   * A task of the release. Only release 0.4.0 sets and reads it.
   */
  'taskId'?: (string);
  /**
   * See `ReleaseBaseline.open_requests`.
   */
  'openRequests'?: (number | string | Long);
  /**
   * See `ReleaseBaseline.latencies`.
   */
  'latencies'?: (number | string | Long)[];
}

/**
 * The request counts of a `ReleaseBaseline`, and the release that they stand for.
 */
export interface ReleaseRequests {
  'requests': (_tallship_v1_RequestCounts);
  'periodMs': (number);
  /**
   * A task of the release. Only release 0.4.0 sets and reads it.
   */
  'taskId': (string);
  /**
   * See `ReleaseBaseline.open_requests`.
   */
  'openRequests'?: (number);
  /**
   * See `ReleaseBaseline.latencies`.
   */
  'latencies': (number)[];
}
