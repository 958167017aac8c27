// @ts-nocheck
// Original file: ca.proto


export interface RootCertificateInput {
  'certificate'?: (string);
}

export interface RootCertificate {
  'certificate': (string);
}
