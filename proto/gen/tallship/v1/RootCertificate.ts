// @ts-nocheck
// Original file: ca.proto

import type { TrustUpdateInput as _tallship_v1_TrustUpdateInput, TrustUpdate as _tallship_v1_TrustUpdate } from '../../tallship/v1/TrustUpdate.ts';

export interface RootCertificateInput {
  'certificate'?: (string);
  /**
   * The updates since `trust_digest`, oldest first.
   */
  'updates'?: (_tallship_v1_TrustUpdateInput)[];
}

export interface RootCertificate {
  'certificate': (string);
  /**
   * The updates since `trust_digest`, oldest first.
   */
  'updates': (_tallship_v1_TrustUpdate)[];
}
