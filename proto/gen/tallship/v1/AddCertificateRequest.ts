// @ts-nocheck
// Original file: certificates.proto


export interface AddCertificateRequestInput {
  /**
   * Default: the certificate's first DNS name.
   */
  'name'?: (string);
  'chain'?: (string);
  'key'?: (string);
}

export interface AddCertificateRequest {
  /**
   * Default: the certificate's first DNS name.
   */
  'name': (string);
  'chain': (string);
  'key': (string);
}
