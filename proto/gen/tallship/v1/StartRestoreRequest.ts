// @ts-nocheck
// Original file: restores.proto

import type { RestoreRepositoryInput as _tallship_v1_RestoreRepositoryInput, RestoreRepository as _tallship_v1_RestoreRepository } from '../../tallship/v1/RestoreRepository.ts';
import type { Long } from '@grpc/proto-loader';

export interface StartRestoreRequestInput {
  /**
   * The restore's ID, which the client chooses: 1 to 32 lowercase letters and digits.
   */
  'id'?: (string);
  /**
   * What to restore. Exactly one of `source`, `stack`, `cluster` and `undo` is set. `undo` is the ID of an earlier restore, or a prefix of
   * it.
   */
  'source'?: (string);
  'stack'?: (string);
  'cluster'?: (boolean);
  'undo'?: (string);
  /**
   * The ID of the backup to restore, or a prefix of it. If it is empty, the newest backup whose data is from `at_ms` or before is used.
   */
  'backup'?: (string);
  'atMs'?: (number | string | Long);
  /**
   * A different name under which to restore the source or stack.
   */
  'name'?: (string);
  /**
   * Hostname or ID of the node that gets the data.
   */
  'node'?: (string);
  /**
   * The repository to restore from. If it is absent, the cluster's own repository is used.
   */
  'repository'?: (_tallship_v1_RestoreRepositoryInput);
  'dryRun'?: (boolean);
  /**
   * The services whose dump is loaded even if the backup has their files. The value is a command that replaces the saved
   * `tallship.backup.restore`, or is empty.
   */
  'loadCommands'?: ({[key: string]: string});
  /**
   * With `cluster`: volumes, paths, services or stacks whose data is left out.
   */
  'skip'?: (string)[];
  /**
   * True if the user has confirmed that no container uses the copy on a node that is down, although its host answers; see
   * VolumeCopyRequest.
   */
  'tasksAreStopped'?: (boolean);
  /**
   * Whether to restore also the volumes and directories that are written together with the requested data.
   */
  'withRelated'?: (boolean);
  /**
   * Sets RestoreRepository.as_of_ms, for `repository` or for the cluster's own repository.
   */
  'asOfMs'?: (number | string | Long);
}

export interface StartRestoreRequest {
  /**
   * The restore's ID, which the client chooses: 1 to 32 lowercase letters and digits.
   */
  'id': (string);
  /**
   * What to restore. Exactly one of `source`, `stack`, `cluster` and `undo` is set. `undo` is the ID of an earlier restore, or a prefix of
   * it.
   */
  'source': (string);
  'stack': (string);
  'cluster': (boolean);
  'undo': (string);
  /**
   * The ID of the backup to restore, or a prefix of it. If it is empty, the newest backup whose data is from `at_ms` or before is used.
   */
  'backup': (string);
  'atMs'?: (number);
  /**
   * A different name under which to restore the source or stack.
   */
  'name': (string);
  /**
   * Hostname or ID of the node that gets the data.
   */
  'node': (string);
  /**
   * The repository to restore from. If it is absent, the cluster's own repository is used.
   */
  'repository'?: (_tallship_v1_RestoreRepository);
  'dryRun': (boolean);
  /**
   * The services whose dump is loaded even if the backup has their files. The value is a command that replaces the saved
   * `tallship.backup.restore`, or is empty.
   */
  'loadCommands': ({[key: string]: string});
  /**
   * With `cluster`: volumes, paths, services or stacks whose data is left out.
   */
  'skip': (string)[];
  /**
   * True if the user has confirmed that no container uses the copy on a node that is down, although its host answers; see
   * VolumeCopyRequest.
   */
  'tasksAreStopped'?: (boolean);
  /**
   * Whether to restore also the volumes and directories that are written together with the requested data.
   */
  'withRelated'?: (boolean);
  /**
   * Sets RestoreRepository.as_of_ms, for `repository` or for the cluster's own repository.
   */
  'asOfMs'?: (number);
}
