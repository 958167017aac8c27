// @ts-nocheck
// Original file: certificates.proto


export interface RenewCertificateRequestInput {
  'domain'?: (string);
  /**
   * Replace a certificate that is not due.
   */
  'force'?: (boolean);
}

export interface RenewCertificateRequest {
  'domain': (string);
  /**
   * Replace a certificate that is not due.
   */
  'force': (boolean);
}
