// @ts-nocheck
// Original file: canary.proto

import type { RequestCountsInput as _tallship_v1_RequestCountsInput, RequestCounts as _tallship_v1_RequestCounts } from '../../tallship/v1/RequestCounts.ts';

/**
 * Requests that speak against a release.
 */
export interface RequestEvidenceInput {
  /**
   * A key of `measures` in proto/model/health/request-measures.ts.
   */
  'measure'?: (string);
  /**
   * The requests to the release, and to the one before it. Their `errors` are those that were bad by that measure.
   */
  'candidate'?: (_tallship_v1_RequestCountsInput);
  'reference'?: (_tallship_v1_RequestCountsInput);
}

/**
 * Requests that speak against a release.
 */
export interface RequestEvidence {
  /**
   * A key of `measures` in proto/model/health/request-measures.ts.
   */
  'measure': (string);
  /**
   * The requests to the release, and to the one before it. Their `errors` are those that were bad by that measure.
   */
  'candidate': (_tallship_v1_RequestCounts);
  'reference': (_tallship_v1_RequestCounts);
}
