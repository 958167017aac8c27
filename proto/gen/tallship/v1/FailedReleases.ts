// @ts-nocheck
// Original file: canary.proto

import type { FailedReleaseInput as _tallship_v1_FailedReleaseInput, FailedRelease as _tallship_v1_FailedRelease } from '../../tallship/v1/FailedRelease.ts';

/**
 * The last releases of a service that visitors' requests have rejected, oldest first.
 */
export interface FailedReleasesInput {
  'releases'?: (_tallship_v1_FailedReleaseInput)[];
}

/**
 * The last releases of a service that visitors' requests have rejected, oldest first.
 */
export interface FailedReleases {
  'releases': (_tallship_v1_FailedRelease)[];
}
