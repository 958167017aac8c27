// @ts-nocheck
// Original file: volumes.proto

import type { CopyStateInput as _tallship_v1_CopyStateInput, CopyState as _tallship_v1_CopyState } from '../../tallship/v1/CopyState.ts';
import type { Long } from '@grpc/proto-loader';

export interface CopyInput {
  'nodeId'?: (string);
  /**
   * Names the node after it was removed.
   */
  'hostname'?: (string);
  'state'?: (_tallship_v1_CopyStateInput);
  /**
   * A global service has used it.
   */
  'isGlobal'?: (boolean);
  /**
   * A move left this stale copy behind, and the current copy descends from it, so a move back may replace it.
   */
  'isSuperseded'?: (boolean);
  /**
   * A user chose it with `volume adopt`.
   */
  'isAdopted'?: (boolean);
  /**
   * When it became current. Unlike the generation, this also orders copies across a restore. Absent until the next scheduling pass.
   */
  'sinceMs'?: (number | string | Long);
  /**
   * With COPY_PRESENT: its host was restored from a disk snapshot, and no user has adopted the copy since.
   */
  'isRolledBack'?: (boolean);
}

export interface Copy {
  'nodeId': (string);
  /**
   * Names the node after it was removed.
   */
  'hostname': (string);
  'state': (_tallship_v1_CopyState);
  /**
   * A global service has used it.
   */
  'isGlobal': (boolean);
  /**
   * A move left this stale copy behind, and the current copy descends from it, so a move back may replace it.
   */
  'isSuperseded': (boolean);
  /**
   * A user chose it with `volume adopt`.
   */
  'isAdopted': (boolean);
  /**
   * When it became current. Unlike the generation, this also orders copies across a restore. Absent until the next scheduling pass.
   */
  'sinceMs'?: (number);
  /**
   * With COPY_PRESENT: its host was restored from a disk snapshot, and no user has adopted the copy since.
   */
  'isRolledBack'?: (boolean);
}
