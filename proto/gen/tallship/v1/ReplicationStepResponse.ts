// @ts-nocheck
// Original file: node-steps.proto

import type { ReplicaReportInput as _tallship_v1_ReplicaReportInput, ReplicaReport as _tallship_v1_ReplicaReport } from '../../tallship/v1/ReplicaReport.ts';
import type { Long } from '@grpc/proto-loader';

export interface ReplicationStepResponseInput {
  /**
   * The result of `inspect`: the node's state of each volume, by volume name.
   */
  'replicas'?: ({[key: string]: _tallship_v1_ReplicaReportInput});
  /**
   * Set by `inspect` if the node cannot have a storage pool, for example because its kernel lacks btrfs. The node may then have snapshots
   * that it cannot see.
   */
  'obstacle'?: (string);
  /**
   * The result of `snapshot`: for each volume name, the snapshot with the volume's present content. That is an older snapshot if nothing
   * has changed.
   */
  'snapshots'?: ({[key: string]: string});
  /**
   * Set by `convert` if a backup is reading the volume, so that the volume cannot be switched now.
   */
  'isBusy'?: (boolean);
  /**
   * The result of `send`: the length of the stream that was sent.
   */
  'bytes'?: (number | string | Long);
  /**
   * The result of `activate`, `demote` and `keep`: the name in the request's `keep_as`, if that volume exists now.
   */
  'kept'?: (string);
  /**
   * Set by a `snapshot` step with `without_freeze` if more than one of the volumes has changed.
   */
  'needsFreeze'?: (boolean);
}

export interface ReplicationStepResponse {
  /**
   * The result of `inspect`: the node's state of each volume, by volume name.
   */
  'replicas': ({[key: string]: _tallship_v1_ReplicaReport});
  /**
   * Set by `inspect` if the node cannot have a storage pool, for example because its kernel lacks btrfs. The node may then have snapshots
   * that it cannot see.
   */
  'obstacle'?: (string);
  /**
   * The result of `snapshot`: for each volume name, the snapshot with the volume's present content. That is an older snapshot if nothing
   * has changed.
   */
  'snapshots': ({[key: string]: string});
  /**
   * Set by `convert` if a backup is reading the volume, so that the volume cannot be switched now.
   */
  'isBusy': (boolean);
  /**
   * The result of `send`: the length of the stream that was sent.
   */
  'bytes': (number);
  /**
   * The result of `activate`, `demote` and `keep`: the name in the request's `keep_as`, if that volume exists now.
   */
  'kept'?: (string);
  /**
   * Set by a `snapshot` step with `without_freeze` if more than one of the volumes has changed.
   */
  'needsFreeze'?: (boolean);
}
