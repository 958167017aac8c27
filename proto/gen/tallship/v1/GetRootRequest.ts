// @ts-nocheck
// Original file: ca.proto


export interface GetRootRequestInput {
  /**
   * Digest of the root certificates that the caller trusts.
   */
  'trustDigest'?: (string);
}

export interface GetRootRequest {
  /**
   * Digest of the root certificates that the caller trusts.
   */
  'trustDigest'?: (string);
}
