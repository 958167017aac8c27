// @ts-nocheck
// Original file: dispatcher.proto


export interface NetworkReferenceInput {
  /**
   * A name, an ID or an ID prefix.
   */
  'reference'?: (string);
}

export interface NetworkReference {
  /**
   * A name, an ID or an ID prefix.
   */
  'reference': (string);
}
