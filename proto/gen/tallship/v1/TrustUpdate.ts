// @ts-nocheck
// Original file: ca.proto


/**
 * One step of a root rotation.
 */
export interface TrustUpdateInput {
  /**
   * Digest of the roots that this update replaces.
   */
  'previousDigest'?: (string);
  /**
   * PEM: the roots to trust from now on. The first one signs node certificates.
   */
  'roots'?: (string);
  /**
   * Base64. Made with the key of the first of the previous roots.
   */
  'signature'?: (string);
}

/**
 * One step of a root rotation.
 */
export interface TrustUpdate {
  /**
   * Digest of the roots that this update replaces.
   */
  'previousDigest': (string);
  /**
   * PEM: the roots to trust from now on. The first one signs node certificates.
   */
  'roots': (string);
  /**
   * Base64. Made with the key of the first of the previous roots.
   */
  'signature': (string);
}
