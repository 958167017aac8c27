// @ts-nocheck
// Original file: operations.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Never stored: it is derived from a VolumeMove, a Restore, a Replication or a BackupRun.
 */
export interface OperationInput {
  'id'?: (string);
  /**
   * `move`, `restore`, `promotion`, `conversion` or `backup`.
   */
  'kind'?: (string);
  /**
   * `volume shop_db to node2`, `stack shop` or `the cluster`.
   */
  'subject'?: (string);
  /**
   * As in Volume.id. Empty for a backup.
   */
  'sources'?: (string)[];
  /**
   * `done` or `failed` once it has ended. The other phases depend on the kind.
   */
  'phase'?: (string);
  /**
   * Absent for a conversion, and for a promotion that is done.
   */
  'startedAtMs'?: (number | string | Long);
  'error'?: (string);
  /**
   * Why it cannot be cancelled in this phase.
   */
  'cancelObstacle'?: (string);
  /**
   * Those that a move, a promotion or a conversion restarts.
   */
  'services'?: (string)[];
}

/**
 * Never stored: it is derived from a VolumeMove, a Restore, a Replication or a BackupRun.
 */
export interface Operation {
  'id': (string);
  /**
   * `move`, `restore`, `promotion`, `conversion` or `backup`.
   */
  'kind': (string);
  /**
   * `volume shop_db to node2`, `stack shop` or `the cluster`.
   */
  'subject': (string);
  /**
   * As in Volume.id. Empty for a backup.
   */
  'sources': (string)[];
  /**
   * `done` or `failed` once it has ended. The other phases depend on the kind.
   */
  'phase': (string);
  /**
   * Absent for a conversion, and for a promotion that is done.
   */
  'startedAtMs'?: (number);
  'error': (string);
  /**
   * Why it cannot be cancelled in this phase.
   */
  'cancelObstacle': (string);
  /**
   * Those that a move, a promotion or a conversion restarts.
   */
  'services': (string)[];
}
