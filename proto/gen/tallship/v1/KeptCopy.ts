// @ts-nocheck
// Original file: kept.proto

import type { KeptFormInput as _tallship_v1_KeptFormInput, KeptForm as _tallship_v1_KeptForm } from '../../tallship/v1/KeptForm.ts';
import type { BackupSourceInput as _tallship_v1_BackupSourceInput, BackupSource as _tallship_v1_BackupSource } from '../../tallship/v1/BackupSource.ts';
import type { KeptOperationInput as _tallship_v1_KeptOperationInput, KeptOperation as _tallship_v1_KeptOperation } from '../../tallship/v1/KeptOperation.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Data that a node keeps although no service uses it. The transaction that copies or displaces the data writes this record.
 * manager/volumes/kept/README.md has the rules.
 */
export interface KeptCopyInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * The node that made the copy. The hostname finds that host again after it has left the cluster and joined again.
   */
  'nodeId'?: (string);
  'hostname'?: (string);
  'form'?: (_tallship_v1_KeptFormInput);
  /**
   * The checkpoint's name in `StorageInventory.checkpoints`, or the volume or path that has the data.
   */
  'location'?: (string);
  /**
   * The volume or directory whose data this is.
   */
  'of'?: (_tallship_v1_BackupSourceInput);
  'operation'?: (_tallship_v1_KeptOperationInput);
  /**
   * The time up to which the copy has the writes.
   */
  'keptAtMs'?: (number | string | Long);
  /**
   * The revision of the operation's stack whose data this is. It is set if a Checkpoint lists the copy.
   */
  'revision'?: (number);
  /**
   * True if the data that took the copy's place started with all of its writes, as after a move.
   */
  'writesPassedOn'?: (boolean);
  /**
   * When the leader has the copy deleted. Absent if only a user deletes it.
   */
  'expiresAtMs'?: (number | string | Long);
  /**
   * True for a checkpoint of a volume that was replicated at the time. Only that is a snapshot, which can be sent to a standby.
   */
  'isReplicated'?: (boolean);
}

/**
 * Data that a node keeps although no service uses it. The transaction that copies or displaces the data writes this record.
 * manager/volumes/kept/README.md has the rules.
 */
export interface KeptCopy {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * The node that made the copy. The hostname finds that host again after it has left the cluster and joined again.
   */
  'nodeId': (string);
  'hostname': (string);
  'form': (_tallship_v1_KeptForm);
  /**
   * The checkpoint's name in `StorageInventory.checkpoints`, or the volume or path that has the data.
   */
  'location': (string);
  /**
   * The volume or directory whose data this is.
   */
  'of': (_tallship_v1_BackupSource);
  'operation': (_tallship_v1_KeptOperation);
  /**
   * The time up to which the copy has the writes.
   */
  'keptAtMs': (number);
  /**
   * The revision of the operation's stack whose data this is. It is set if a Checkpoint lists the copy.
   */
  'revision'?: (number);
  /**
   * True if the data that took the copy's place started with all of its writes, as after a move.
   */
  'writesPassedOn': (boolean);
  /**
   * When the leader has the copy deleted. Absent if only a user deletes it.
   */
  'expiresAtMs'?: (number);
  /**
   * True for a checkpoint of a volume that was replicated at the time. Only that is a snapshot, which can be sent to a standby.
   */
  'isReplicated'?: (boolean);
}
