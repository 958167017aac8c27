// @ts-nocheck
// Original file: backups.proto


export interface BackupRunRequestInput {
  /**
   * Chosen by the client for a new run.
   */
  'id'?: (string);
}

export interface BackupRunRequest {
  /**
   * Chosen by the client for a new run.
   */
  'id': (string);
}
