// @ts-nocheck
// Original file: restores.proto


export interface RestoreReferenceInput {
  /**
   * Empty: the newest.
   */
  'id'?: (string);
}

export interface RestoreReference {
  /**
   * Empty: the newest.
   */
  'id': (string);
}
