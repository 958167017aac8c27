// @ts-nocheck
// Original file: notifications.proto


export interface AcknowledgeRequestInput {
  /**
   * The entry's ID, or `KIND/OBJECT`.
   */
  'name'?: (string);
  /**
   * Withdraws the acknowledgement.
   */
  'undo'?: (boolean);
}

export interface AcknowledgeRequest {
  /**
   * The entry's ID, or `KIND/OBJECT`.
   */
  'name': (string);
  /**
   * Withdraws the acknowledgement.
   */
  'undo': (boolean);
}
