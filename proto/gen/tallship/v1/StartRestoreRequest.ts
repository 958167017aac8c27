// @ts-nocheck
// Original file: restores.proto

import type { RestoreRepositoryInput as _tallship_v1_RestoreRepositoryInput, RestoreRepository as _tallship_v1_RestoreRepository } from '../../tallship/v1/RestoreRepository.ts';
import type { Long } from '@grpc/proto-loader';

export interface StartRestoreRequestInput {
  /**
   * Chosen by the client: 1 to 32 lowercase letters and digits.
   */
  'id'?: (string);
  /**
   * Exactly one of these four is set. `undo` is the ID of a restore, or its beginning.
   */
  'source'?: (string);
  'stack'?: (string);
  'cluster'?: (boolean);
  'undo'?: (string);
  /**
   * An ID or its beginning. Empty: the newest backup whose data is from `at_ms` or before.
   */
  'backup'?: (string);
  'atMs'?: (number | string | Long);
  /**
   * Another name for the source or stack.
   */
  'name'?: (string);
  /**
   * Hostname or ID of the node that gets the data.
   */
  'node'?: (string);
  /**
   * Absent: the cluster's own.
   */
  'repository'?: (_tallship_v1_RestoreRepositoryInput);
  'dryRun'?: (boolean);
  /**
   * By service: loads its dump even if the backup has the files. A command replaces the saved `tallship.backup.restore`.
   */
  'loadCommands'?: ({[key: string]: string});
  /**
   * With `cluster`: volumes, paths, services or stacks whose data is left out.
   */
  'skip'?: (string)[];
  /**
   * As in VolumeCopyRequest.
   */
  'tasksAreStopped'?: (boolean);
}

export interface StartRestoreRequest {
  /**
   * Chosen by the client: 1 to 32 lowercase letters and digits.
   */
  'id': (string);
  /**
   * Exactly one of these four is set. `undo` is the ID of a restore, or its beginning.
   */
  'source': (string);
  'stack': (string);
  'cluster': (boolean);
  'undo': (string);
  /**
   * An ID or its beginning. Empty: the newest backup whose data is from `at_ms` or before.
   */
  'backup': (string);
  'atMs'?: (number);
  /**
   * Another name for the source or stack.
   */
  'name': (string);
  /**
   * Hostname or ID of the node that gets the data.
   */
  'node': (string);
  /**
   * Absent: the cluster's own.
   */
  'repository'?: (_tallship_v1_RestoreRepository);
  'dryRun': (boolean);
  /**
   * By service: loads its dump even if the backup has the files. A command replaces the saved `tallship.backup.restore`.
   */
  'loadCommands': ({[key: string]: string});
  /**
   * With `cluster`: volumes, paths, services or stacks whose data is left out.
   */
  'skip': (string)[];
  /**
   * As in VolumeCopyRequest.
   */
  'tasksAreStopped'?: (boolean);
}
