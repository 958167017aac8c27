// @ts-nocheck
// Original file: dispatcher.proto


export interface FetchContentRequestInput {
  /**
   * Digest of the content manifest.
   */
  'digest'?: (string);
  /**
   * The manifest itself, or blobs that it lists.
   */
  'blobs'?: (string)[];
  /**
   * Number of earlier attempts; each attempt uses the next holder.
   */
  'attempt'?: (number);
}

export interface FetchContentRequest {
  /**
   * Digest of the content manifest.
   */
  'digest': (string);
  /**
   * The manifest itself, or blobs that it lists.
   */
  'blobs': (string)[];
  /**
   * Number of earlier attempts; each attempt uses the next holder.
   */
  'attempt': (number);
}
