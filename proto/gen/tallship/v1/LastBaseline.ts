// @ts-nocheck
// Original file: canary.proto

import type { ReleaseRequestsInput as _tallship_v1_ReleaseRequestsInput, ReleaseRequests as _tallship_v1_ReleaseRequests } from '../../tallship/v1/ReleaseRequests.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * What earlier updates have measured of a service's accepted releases.
 */
export interface LastBaselineInput {
  /**
   * When an update last completed, or the status of a rollback last changed. Until then, several releases may have served visitors.
   */
  'switchedAtMs'?: (number | string | Long);
  /**
   * The releases, starting with the one that was measured last.
   */
  'releases'?: (_tallship_v1_ReleaseRequestsInput)[];
}

/**
 * What earlier updates have measured of a service's accepted releases.
 */
export interface LastBaseline {
  /**
   * When an update last completed, or the status of a rollback last changed. Until then, several releases may have served visitors.
   */
  'switchedAtMs': (number);
  /**
   * The releases, starting with the one that was measured last.
   */
  'releases': (_tallship_v1_ReleaseRequests)[];
}
