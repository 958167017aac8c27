// @ts-nocheck
// Original file: node-steps.proto

import type { BackupItemInput as _tallship_v1_BackupItemInput, BackupItem as _tallship_v1_BackupItem } from '../../tallship/v1/BackupItem.ts';
import type { BackupRunInput as _tallship_v1_BackupRunInput, BackupRun as _tallship_v1_BackupRun } from '../../tallship/v1/BackupRun.ts';
import type { BucketProtectionInput as _tallship_v1_BucketProtectionInput, BucketProtection as _tallship_v1_BucketProtection } from '../../tallship/v1/BucketProtection.ts';
import type { Long } from '@grpc/proto-loader';

export interface BackupStepResponseInput {
  /**
   * The result of `init` and `check`: the ID of the restic repository.
   */
  'repositoryId'?: (string);
  /**
   * The result of `init`: the repository was `opened`, `created` or `missing`, or is `foreign`, which means that it has another key.
   */
  'found'?: (string);
  /**
   * The result of `prepare`: those of the requested content digests that the node holds.
   */
  'digests'?: (string)[];
  /**
   * The result of `save`: the items, each with its snapshot or its error.
   */
  'items'?: (_tallship_v1_BackupItemInput)[];
  /**
   * The result of `commit` and `list`: the run that was committed, or the runs whose manifests were read.
   */
  'runs'?: (_tallship_v1_BackupRunInput)[];
  /**
   * The result of `list`: the IDs of all manifests in the repository, including those that were not read. The result of `verify`: the
   * manifests of the damaged runs.
   */
  'manifestIds'?: (string)[];
  /**
   * The result of `verify`: the errors that were found in the repository.
   */
  'errors'?: (string)[];
  /**
   * The result of `probe`: whether the directory is `missing`, `separate` (it lacks the marker file) or `marked`.
   */
  'directory'?: (string);
  /**
   * Set by `probe` if the directory is on the same file system as the agent's state.
   */
  'isOnStateDisk'?: (boolean);
  /**
   * Set by `repair` if the index did not match the stored files.
   */
  'wasDamaged'?: (boolean);
  /**
   * The result of `verify`: the pack files whose content has changed.
   */
  'alteredPackIds'?: (string)[];
  /**
   * The result of `verify`: the runs whose manifest is lost.
   */
  'unreadableRunIds'?: (string)[];
  /**
   * The result of `init` with `checks_protection`, if the repository was opened or created.
   */
  'protection'?: (_tallship_v1_BucketProtectionInput);
  /**
   * Set by `init` if it has created the repository in the place of a deleted one that the bucket's history still has.
   */
  'deletedAtMs'?: (number | string | Long);
}

export interface BackupStepResponse {
  /**
   * The result of `init` and `check`: the ID of the restic repository.
   */
  'repositoryId'?: (string);
  /**
   * The result of `init`: the repository was `opened`, `created` or `missing`, or is `foreign`, which means that it has another key.
   */
  'found'?: (string);
  /**
   * The result of `prepare`: those of the requested content digests that the node holds.
   */
  'digests': (string)[];
  /**
   * The result of `save`: the items, each with its snapshot or its error.
   */
  'items': (_tallship_v1_BackupItem)[];
  /**
   * The result of `commit` and `list`: the run that was committed, or the runs whose manifests were read.
   */
  'runs': (_tallship_v1_BackupRun)[];
  /**
   * The result of `list`: the IDs of all manifests in the repository, including those that were not read. The result of `verify`: the
   * manifests of the damaged runs.
   */
  'manifestIds': (string)[];
  /**
   * The result of `verify`: the errors that were found in the repository.
   */
  'errors': (string)[];
  /**
   * The result of `probe`: whether the directory is `missing`, `separate` (it lacks the marker file) or `marked`.
   */
  'directory'?: (string);
  /**
   * Set by `probe` if the directory is on the same file system as the agent's state.
   */
  'isOnStateDisk': (boolean);
  /**
   * Set by `repair` if the index did not match the stored files.
   */
  'wasDamaged'?: (boolean);
  /**
   * The result of `verify`: the pack files whose content has changed.
   */
  'alteredPackIds': (string)[];
  /**
   * The result of `verify`: the runs whose manifest is lost.
   */
  'unreadableRunIds': (string)[];
  /**
   * The result of `init` with `checks_protection`, if the repository was opened or created.
   */
  'protection'?: (_tallship_v1_BucketProtection);
  /**
   * Set by `init` if it has created the repository in the place of a deleted one that the bucket's history still has.
   */
  'deletedAtMs'?: (number);
}
