// @ts-nocheck
// Original file: backups.proto


export interface RecoveryKeyInput {
  'key'?: (string);
}

export interface RecoveryKey {
  'key': (string);
}
