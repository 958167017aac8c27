// @ts-nocheck
// Original file: backups.proto

import type { BucketProtectionInput as _tallship_v1_BucketProtectionInput, BucketProtection as _tallship_v1_BucketProtection } from '../../tallship/v1/BucketProtection.ts';

export interface ConfigureBackupsResponseInput {
  /**
   * The generated recovery key. It is set only in the response to the call that first puts the key to use.
   */
  'recoveryKey'?: (string);
  'isCreated'?: (boolean);
  /**
   * The hostnames of the nodes that have checked that they can use the repository.
   */
  'checked'?: (string)[];
  'warnings'?: (string)[];
  /**
   * Set if the request has named an S3 repository.
   */
  'protection'?: (_tallship_v1_BucketProtectionInput);
}

export interface ConfigureBackupsResponse {
  /**
   * The generated recovery key. It is set only in the response to the call that first puts the key to use.
   */
  'recoveryKey': (string);
  'isCreated': (boolean);
  /**
   * The hostnames of the nodes that have checked that they can use the repository.
   */
  'checked': (string)[];
  'warnings': (string)[];
  /**
   * Set if the request has named an S3 repository.
   */
  'protection'?: (_tallship_v1_BucketProtection);
}
