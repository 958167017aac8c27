// @ts-nocheck
// Original file: canary.proto

import type { ReleaseRequestsInput as _tallship_v1_ReleaseRequestsInput, ReleaseRequests as _tallship_v1_ReleaseRequests } from '../../tallship/v1/ReleaseRequests.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * What the last completed update has measured of the release before it.
 */
export interface LastBaselineInput {
  /**
   * When the update completed. Until then, several releases may have served visitors.
   */
  'switchedAtMs'?: (number | string | Long);
  /**
   * Only the first is read. Release 0.4.0 stores earlier releases after it.
   */
  'releases'?: (_tallship_v1_ReleaseRequestsInput)[];
  /**
   * The release that the update brought; see `FailedRelease.release`.
   */
  'release'?: (string);
}

/**
 * What the last completed update has measured of the release before it.
 */
export interface LastBaseline {
  /**
   * When the update completed. Until then, several releases may have served visitors.
   */
  'switchedAtMs': (number);
  /**
   * Only the first is read. Release 0.4.0 stores earlier releases after it.
   */
  'releases': (_tallship_v1_ReleaseRequests)[];
  /**
   * The release that the update brought; see `FailedRelease.release`.
   */
  'release'?: (string);
}
