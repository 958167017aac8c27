// @ts-nocheck
// Original file: node-steps.proto

import type { NodeStepTypeInput as _tallship_v1_NodeStepTypeInput, NodeStepType as _tallship_v1_NodeStepType } from '../../tallship/v1/NodeStepType.ts';
import type { RepositoryKeysInput as _tallship_v1_RepositoryKeysInput, RepositoryKeys as _tallship_v1_RepositoryKeys } from '../../tallship/v1/RepositoryKeys.ts';
import type { CaptureRequestInput as _tallship_v1_CaptureRequestInput, CaptureRequest as _tallship_v1_CaptureRequest } from '../../tallship/v1/CaptureRequest.ts';
import type { BackupRunInput as _tallship_v1_BackupRunInput, BackupRun as _tallship_v1_BackupRun } from '../../tallship/v1/BackupRun.ts';

export interface BackupStepRequestInput {
  'type'?: (_tallship_v1_NodeStepTypeInput);
  'repository'?: (_tallship_v1_RepositoryKeysInput);
  'clusterId'?: (string);
  /**
   * The ID of the expected restic repository. Any other repository at the target is refused. Empty while backups are being configured.
   */
  'repositoryId'?: (string);
  /**
   * True if the step is paired with a `serve` step on the node that has the repository's directory.
   */
  'isLinked'?: (boolean);
  'mayCreate'?: (boolean);
  'digests'?: (string)[];
  'runId'?: (string);
  'requests'?: (_tallship_v1_CaptureRequestInput)[];
  'run'?: (_tallship_v1_BackupRunInput);
  'knownManifestIds'?: (string)[];
  'runIds'?: (string)[];
  'latest'?: (_tallship_v1_BackupRunInput);
  'prune'?: (boolean);
  'readPercent'?: (number);
  'path'?: (string);
  'token'?: (string);
  /**
   * The mode of a `probe` step: `write`, `read` or `remove`.
   */
  'mode'?: (string);
  /**
   * For `repair` and `verify`: the pack files that the last verification found altered.
   */
  'alteredPackIds'?: (string)[];
  /**
   * For `init` on an S3 repository: whether to test the protection of the bucket too.
   */
  'checksProtection'?: (boolean);
}

export interface BackupStepRequest {
  'type': (_tallship_v1_NodeStepType);
  'repository'?: (_tallship_v1_RepositoryKeys);
  'clusterId': (string);
  /**
   * The ID of the expected restic repository. Any other repository at the target is refused. Empty while backups are being configured.
   */
  'repositoryId': (string);
  /**
   * True if the step is paired with a `serve` step on the node that has the repository's directory.
   */
  'isLinked': (boolean);
  'mayCreate': (boolean);
  'digests': (string)[];
  'runId': (string);
  'requests': (_tallship_v1_CaptureRequest)[];
  'run'?: (_tallship_v1_BackupRun);
  'knownManifestIds': (string)[];
  'runIds': (string)[];
  'latest'?: (_tallship_v1_BackupRun);
  'prune': (boolean);
  'readPercent': (number);
  'path': (string);
  'token': (string);
  /**
   * The mode of a `probe` step: `write`, `read` or `remove`.
   */
  'mode': (string);
  /**
   * For `repair` and `verify`: the pack files that the last verification found altered.
   */
  'alteredPackIds': (string)[];
  /**
   * For `init` on an S3 repository: whether to test the protection of the bucket too.
   */
  'checksProtection'?: (boolean);
}
