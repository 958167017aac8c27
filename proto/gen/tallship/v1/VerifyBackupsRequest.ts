// @ts-nocheck
// Original file: backups.proto


export interface VerifyBackupsRequestInput {
  /**
   * How much of the data to download and check, from 0 to 100.
   */
  'readPercent'?: (number);
}

export interface VerifyBackupsRequest {
  /**
   * How much of the data to download and check, from 0 to 100.
   */
  'readPercent': (number);
}
