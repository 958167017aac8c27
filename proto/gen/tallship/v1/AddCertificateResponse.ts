// @ts-nocheck
// Original file: certificates.proto

import type { CertificateSummaryInput as _tallship_v1_CertificateSummaryInput, CertificateSummary as _tallship_v1_CertificateSummary } from '../../tallship/v1/CertificateSummary.ts';

export interface AddCertificateResponseInput {
  'certificate'?: (_tallship_v1_CertificateSummaryInput);
  'warnings'?: (string)[];
}

export interface AddCertificateResponse {
  'certificate': (_tallship_v1_CertificateSummary);
  'warnings': (string)[];
}
