// @ts-nocheck
// Original file: ca.proto


/**
 * PEM.
 */
export interface KeyAndCertificateInput {
  'key'?: (string);
  'certificate'?: (string);
}

/**
 * PEM.
 */
export interface KeyAndCertificate {
  'key': (string);
  'certificate': (string);
}
