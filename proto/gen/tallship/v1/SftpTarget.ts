// @ts-nocheck
// Original file: backups.proto


export interface SftpTargetInput {
  'user'?: (string);
  'host'?: (string);
  'port'?: (number);
  /**
   * Absolute, or relative to the user's home directory.
   */
  'path'?: (string);
  'privateKey'?: (string);
  /**
   * The only keys that the server may have, each as `TYPE BASE64`.
   */
  'hostKeys'?: (string)[];
}

export interface SftpTarget {
  'user': (string);
  'host': (string);
  'port': (number);
  /**
   * Absolute, or relative to the user's home directory.
   */
  'path': (string);
  'privateKey': (string);
  /**
   * The only keys that the server may have, each as `TYPE BASE64`.
   */
  'hostKeys': (string)[];
}
