// @ts-nocheck
// Original file: canary.proto

import type { RequestEvidenceInput as _tallship_v1_RequestEvidenceInput, RequestEvidence as _tallship_v1_RequestEvidence } from '../../tallship/v1/RequestEvidence.ts';
import type { Long } from '@grpc/proto-loader';

export interface FailedReleaseInput {
  /**
   * A digest of the release's containers and routes: those of the service, or those of its whole stack.
   */
  'release'?: (string);
  'atMs'?: (number | string | Long);
  'evidence'?: (_tallship_v1_RequestEvidenceInput);
}

export interface FailedRelease {
  /**
   * A digest of the release's containers and routes: those of the service, or those of its whole stack.
   */
  'release': (string);
  'atMs': (number);
  'evidence': (_tallship_v1_RequestEvidence);
}
