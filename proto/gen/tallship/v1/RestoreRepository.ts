// @ts-nocheck
// Original file: restores.proto

import type { BackupTargetInput as _tallship_v1_BackupTargetInput, BackupTarget as _tallship_v1_BackupTarget } from '../../tallship/v1/BackupTarget.ts';

export interface RestoreRepositoryInput {
  'target'?: (_tallship_v1_BackupTargetInput);
  'recoveryKey'?: (string);
}

export interface RestoreRepository {
  'target': (_tallship_v1_BackupTarget);
  'recoveryKey': (string);
}
