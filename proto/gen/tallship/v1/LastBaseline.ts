// @ts-nocheck
// Original file: canary.proto

import type { RequestCountsInput as _tallship_v1_RequestCountsInput, RequestCounts as _tallship_v1_RequestCounts } from '../../tallship/v1/RequestCounts.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The request counts of a `ReleaseBaseline` whose update is over.
 */
export interface LastBaselineInput {
  'requests'?: (_tallship_v1_RequestCountsInput);
  'periodMs'?: (number | string | Long);
  /**
   * When an update last completed, or the status of a rollback last changed. Until then, several releases may have served visitors.
   */
  'switchedAtMs'?: (number | string | Long);
}

/**
 * The request counts of a `ReleaseBaseline` whose update is over.
 */
export interface LastBaseline {
  'requests': (_tallship_v1_RequestCounts);
  'periodMs': (number);
  /**
   * When an update last completed, or the status of a rollback last changed. Until then, several releases may have served visitors.
   */
  'switchedAtMs': (number);
}
