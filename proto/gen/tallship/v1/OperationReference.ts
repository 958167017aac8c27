// @ts-nocheck
// Original file: operations.proto


export interface OperationReferenceInput {
  /**
   * An ID or its beginning.
   */
  'id'?: (string);
}

export interface OperationReference {
  /**
   * An ID or its beginning.
   */
  'id': (string);
}
