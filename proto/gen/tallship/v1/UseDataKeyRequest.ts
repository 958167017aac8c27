// @ts-nocheck
// Original file: encryption.proto


export interface UseDataKeyRequestInput {
  /**
   * 32 bytes in base64.
   */
  'key'?: (string);
}

export interface UseDataKeyRequest {
  /**
   * 32 bytes in base64.
   */
  'key': (string);
}
