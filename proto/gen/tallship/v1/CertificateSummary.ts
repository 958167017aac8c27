// @ts-nocheck
// Original file: certificates.proto

import type { CertificateStatusInput as _tallship_v1_CertificateStatusInput, CertificateStatus as _tallship_v1_CertificateStatus } from '../../tallship/v1/CertificateStatus.ts';

export interface CertificateSummaryInput {
  /**
   * The domain, or the name that the user gave.
   */
  'name'?: (string);
  'names'?: (string)[];
  /**
   * The routed domains that it is served for.
   */
  'domains'?: (string)[];
  'status'?: (_tallship_v1_CertificateStatusInput);
}

export interface CertificateSummary {
  /**
   * The domain, or the name that the user gave.
   */
  'name': (string);
  'names': (string)[];
  /**
   * The routed domains that it is served for.
   */
  'domains': (string)[];
  'status': (_tallship_v1_CertificateStatus);
}
