// @ts-nocheck
// Original file: node-steps.proto

import type { BackupTargetInput as _tallship_v1_BackupTargetInput, BackupTarget as _tallship_v1_BackupTarget } from '../../tallship/v1/BackupTarget.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The backup repository and the keys that a node gets for one step. See proto/rpc/backups/backup-keys.ts.
 */
export interface RepositoryKeysInput {
  'target'?: (_tallship_v1_BackupTargetInput);
  'password'?: (string);
  /**
   * The key that encrypts the cluster's state and the backup manifests. Only managers get it.
   */
  'stateKey'?: (string);
  /**
   * See RestoreRepository.as_of_ms.
   */
  'asOfMs'?: (number | string | Long);
}

/**
 * The backup repository and the keys that a node gets for one step. See proto/rpc/backups/backup-keys.ts.
 */
export interface RepositoryKeys {
  'target': (_tallship_v1_BackupTarget);
  'password': (string);
  /**
   * The key that encrypts the cluster's state and the backup manifests. Only managers get it.
   */
  'stateKey'?: (string);
  /**
   * See RestoreRepository.as_of_ms.
   */
  'asOfMs'?: (number);
}
