// @ts-nocheck
// Original file: ingress-state.proto


export interface IngressCertificateInput {
  'id'?: (string);
  /**
   * The routed hosts that it is served for. No host has two certificates.
   */
  'hosts'?: (string)[];
  /**
   * PEM, leaf first.
   */
  'chain'?: (string);
  'key'?: (string);
}

export interface IngressCertificate {
  'id': (string);
  /**
   * The routed hosts that it is served for. No host has two certificates.
   */
  'hosts': (string)[];
  /**
   * PEM, leaf first.
   */
  'chain': (string);
  'key': (string);
}
