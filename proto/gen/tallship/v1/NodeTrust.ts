// @ts-nocheck
// Original file: objects.proto


export interface NodeTrustInput {
  /**
   * Digest of the root certificates that the node trusts. Empty until the first of them has signed the node's certificate.
   */
  'digest'?: (string);
  /**
   * Base64 SPKI of the node's TLS key. It identifies a node whose certificate is from a retired root.
   */
  'publicKey'?: (string);
}

export interface NodeTrust {
  /**
   * Digest of the root certificates that the node trusts. Empty until the first of them has signed the node's certificate.
   */
  'digest': (string);
  /**
   * Base64 SPKI of the node's TLS key. It identifies a node whose certificate is from a retired root.
   */
  'publicKey': (string);
}
