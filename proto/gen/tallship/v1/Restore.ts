// @ts-nocheck
// Original file: restores.proto

import type { RestoreStatusInput as _tallship_v1_RestoreStatusInput, RestoreStatus as _tallship_v1_RestoreStatus } from '../../tallship/v1/RestoreStatus.ts';
import type { RestoreRepositoryInput as _tallship_v1_RestoreRepositoryInput, RestoreRepository as _tallship_v1_RestoreRepository } from '../../tallship/v1/RestoreRepository.ts';
import type { RestoreWorkInput as _tallship_v1_RestoreWorkInput, RestoreWork as _tallship_v1_RestoreWork } from '../../tallship/v1/RestoreWork.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Stored. Clients see only the status.
 */
export interface RestoreInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'status'?: (_tallship_v1_RestoreStatusInput);
  /**
   * Absent for an undo, and once the restore has ended, like `work`.
   */
  'repository'?: (_tallship_v1_RestoreRepositoryInput);
  'work'?: (_tallship_v1_RestoreWorkInput);
  /**
   * The nodes that have yet to clean up.
   */
  'unclean'?: (string)[];
  /**
   * A node may have exchanged data. If the restore fails, no task may use that node's copy until it has cleaned up.
   */
  'mayHaveSwapped'?: (boolean);
  /**
   * The time in the names of what it keeps. It is at least a second after that of the previous restore.
   */
  'startedAtMs'?: (number | string | Long);
  /**
   * The nodes with a current copy that were ready at the request. If one goes down later, nothing has shown that its tasks are stopped.
   */
  'readyNodeIds'?: (string)[];
}

/**
 * Stored. Clients see only the status.
 */
export interface Restore {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'status': (_tallship_v1_RestoreStatus);
  /**
   * Absent for an undo, and once the restore has ended, like `work`.
   */
  'repository'?: (_tallship_v1_RestoreRepository);
  'work'?: (_tallship_v1_RestoreWork);
  /**
   * The nodes that have yet to clean up.
   */
  'unclean': (string)[];
  /**
   * A node may have exchanged data. If the restore fails, no task may use that node's copy until it has cleaned up.
   */
  'mayHaveSwapped': (boolean);
  /**
   * The time in the names of what it keeps. It is at least a second after that of the previous restore.
   */
  'startedAtMs': (number);
  /**
   * The nodes with a current copy that were ready at the request. If one goes down later, nothing has shown that its tasks are stopped.
   */
  'readyNodeIds': (string)[];
}
