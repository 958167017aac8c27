// @ts-nocheck
// Original file: restores.proto

import type { RestoreStatusInput as _tallship_v1_RestoreStatusInput, RestoreStatus as _tallship_v1_RestoreStatus } from '../../tallship/v1/RestoreStatus.ts';
import type { RestoreRepositoryInput as _tallship_v1_RestoreRepositoryInput, RestoreRepository as _tallship_v1_RestoreRepository } from '../../tallship/v1/RestoreRepository.ts';
import type { RestoreWorkInput as _tallship_v1_RestoreWorkInput, RestoreWork as _tallship_v1_RestoreWork } from '../../tallship/v1/RestoreWork.ts';
import type { RestoreScopeInput as _tallship_v1_RestoreScopeInput, RestoreScope as _tallship_v1_RestoreScope } from '../../tallship/v1/RestoreScope.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A restore from a backup, as a stored object. Clients see only its status.
 */
export interface RestoreInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'status'?: (_tallship_v1_RestoreStatusInput);
  /**
   * The repository to restore from. It is absent for an undo. Like `work`, it is removed once the restore has ended.
   */
  'repository'?: (_tallship_v1_RestoreRepositoryInput);
  'work'?: (_tallship_v1_RestoreWorkInput);
  /**
   * The nodes that have yet to clean up after the restore.
   */
  'unclean'?: (string)[];
  /**
   * True if a node may have swapped in the restored data. If the restore then fails, no task may use that node's copy until the node has
   * cleaned up.
   */
  'mayHaveSwapped'?: (boolean);
  /**
   * When the restore started. This time is part of the names under which replaced data is kept, so it is at least a second after that of
   * the previous restore.
   */
  'startedAtMs'?: (number | string | Long);
  /**
   * The nodes with a current copy that were ready when the restore was requested. If one of them goes down later, its tasks are not known
   * to have stopped.
   */
  'readyNodeIds'?: (string)[];
  /**
   * The ID of the deployment that this restore is a step of. Such a restore reads no backup.
   */
  'deploymentId'?: (string);
  /**
   * By service name, the images that the backup was made with, where the service had another major version when the restore began.
   */
  'writers'?: ({[key: string]: string});
  /**
   * Absent if the restore is a step of a deployment. Read it with `restoreScopeOf`.
   */
  'scope'?: (_tallship_v1_RestoreScopeInput);
}

/**
 * A restore from a backup, as a stored object. Clients see only its status.
 */
export interface Restore {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'status': (_tallship_v1_RestoreStatus);
  /**
   * The repository to restore from. It is absent for an undo. Like `work`, it is removed once the restore has ended.
   */
  'repository'?: (_tallship_v1_RestoreRepository);
  'work'?: (_tallship_v1_RestoreWork);
  /**
   * The nodes that have yet to clean up after the restore.
   */
  'unclean': (string)[];
  /**
   * True if a node may have swapped in the restored data. If the restore then fails, no task may use that node's copy until the node has
   * cleaned up.
   */
  'mayHaveSwapped': (boolean);
  /**
   * When the restore started. This time is part of the names under which replaced data is kept, so it is at least a second after that of
   * the previous restore.
   */
  'startedAtMs': (number);
  /**
   * The nodes with a current copy that were ready when the restore was requested. If one of them goes down later, its tasks are not known
   * to have stopped.
   */
  'readyNodeIds': (string)[];
  /**
   * The ID of the deployment that this restore is a step of. Such a restore reads no backup.
   */
  'deploymentId'?: (string);
  /**
   * By service name, the images that the backup was made with, where the service had another major version when the restore began.
   */
  'writers': ({[key: string]: string});
  /**
   * Absent if the restore is a step of a deployment. Read it with `restoreScopeOf`.
   */
  'scope'?: (_tallship_v1_RestoreScope);
}
