// @ts-nocheck
// Original file: backups.proto


export interface ConfigureBackupsResponseInput {
  /**
   * Set only the first time that a generated key is in use.
   */
  'recoveryKey'?: (string);
  'isCreated'?: (boolean);
  /**
   * The hostnames of the nodes that have used the repository.
   */
  'checked'?: (string)[];
  'warnings'?: (string)[];
}

export interface ConfigureBackupsResponse {
  /**
   * Set only the first time that a generated key is in use.
   */
  'recoveryKey': (string);
  'isCreated': (boolean);
  /**
   * The hostnames of the nodes that have used the repository.
   */
  'checked': (string)[];
  'warnings': (string)[];
}
