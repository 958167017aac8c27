// @ts-nocheck
// Original file: restores.proto

import type { BackupTargetInput as _tallship_v1_BackupTargetInput, BackupTarget as _tallship_v1_BackupTarget } from '../../tallship/v1/BackupTarget.ts';
import type { Long } from '@grpc/proto-loader';

export interface RestoreRepositoryInput {
  'target'?: (_tallship_v1_BackupTargetInput);
  'recoveryKey'?: (string);
  /**
   * If it is set, the repository is read as it was at this time, from the versions that its bucket has kept.
   */
  'asOfMs'?: (number | string | Long);
}

export interface RestoreRepository {
  'target': (_tallship_v1_BackupTarget);
  'recoveryKey': (string);
  /**
   * If it is set, the repository is read as it was at this time, from the versions that its bucket has kept.
   */
  'asOfMs'?: (number);
}
