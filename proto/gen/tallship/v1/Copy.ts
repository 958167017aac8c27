// @ts-nocheck
// Original file: volumes.proto

import type { CopyStateInput as _tallship_v1_CopyStateInput, CopyState as _tallship_v1_CopyState } from '../../tallship/v1/CopyState.ts';
import type { Long } from '@grpc/proto-loader';

export interface CopyInput {
  'nodeId'?: (string);
  /**
   * The node's hostname, which is stored so that the node can be named after it was removed.
   */
  'hostname'?: (string);
  'state'?: (_tallship_v1_CopyStateInput);
  /**
   * True if a global service has used this copy.
   */
  'isGlobal'?: (boolean);
  /**
   * True if a move left this stale copy behind and the current copy descends from it. A move back may then replace it.
   */
  'isSuperseded'?: (boolean);
  /**
   * True if a user chose this copy with `volume adopt`.
   */
  'isAdopted'?: (boolean);
  /**
   * When this copy became current. Unlike the generation, this time also orders copies across a restore of the cluster. It is absent until
   * the next scheduling pass.
   */
  'sinceMs'?: (number | string | Long);
  /**
   * For a copy in state COPY_PRESENT, true if its host was restored from a disk snapshot and no user has adopted the copy since.
   */
  'isRolledBack'?: (boolean);
  /**
   * The last `StorageEntry.is_unchanged` that the node has reported for a current copy. It outlasts the node's removal.
   */
  'isUnchanged'?: (boolean);
  /**
   * When a restore filled this copy from a backup.
   */
  'restoredAtMs'?: (number | string | Long);
}

export interface Copy {
  'nodeId': (string);
  /**
   * The node's hostname, which is stored so that the node can be named after it was removed.
   */
  'hostname': (string);
  'state': (_tallship_v1_CopyState);
  /**
   * True if a global service has used this copy.
   */
  'isGlobal': (boolean);
  /**
   * True if a move left this stale copy behind and the current copy descends from it. A move back may then replace it.
   */
  'isSuperseded': (boolean);
  /**
   * True if a user chose this copy with `volume adopt`.
   */
  'isAdopted': (boolean);
  /**
   * When this copy became current. Unlike the generation, this time also orders copies across a restore of the cluster. It is absent until
   * the next scheduling pass.
   */
  'sinceMs'?: (number);
  /**
   * For a copy in state COPY_PRESENT, true if its host was restored from a disk snapshot and no user has adopted the copy since.
   */
  'isRolledBack'?: (boolean);
  /**
   * The last `StorageEntry.is_unchanged` that the node has reported for a current copy. It outlasts the node's removal.
   */
  'isUnchanged'?: (boolean);
  /**
   * When a restore filled this copy from a backup.
   */
  'restoredAtMs'?: (number);
}
