// @ts-nocheck
// Original file: encryption.proto


export interface GetKeySettingsRequestInput {
  /**
   * Answer from the local state, which needs no quorum.
   */
  'allowStale'?: (boolean);
}

export interface GetKeySettingsRequest {
  /**
   * Answer from the local state, which needs no quorum.
   */
  'allowStale': (boolean);
}
