// @ts-nocheck
// Original file: backups.proto


export interface StackBackupRequestInput {
  /**
   * The ID of the backup run. For a new run, the client chooses it.
   */
  'id'?: (string);
  'stack'?: (string);
}

export interface StackBackupRequest {
  /**
   * The ID of the backup run. For a new run, the client chooses it.
   */
  'id': (string);
  'stack': (string);
}
