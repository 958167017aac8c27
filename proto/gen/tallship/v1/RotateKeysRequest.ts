// @ts-nocheck
// Original file: encryption.proto


export interface RotateKeysRequestInput {
  /**
   * Also replace the unlock key.
   */
  'unlockKey'?: (boolean);
}

export interface RotateKeysRequest {
  /**
   * Also replace the unlock key.
   */
  'unlockKey': (boolean);
}
