// @ts-nocheck
// Original file: node-steps.proto

import type { ReplicaReportInput as _tallship_v1_ReplicaReportInput, ReplicaReport as _tallship_v1_ReplicaReport } from '../../tallship/v1/ReplicaReport.ts';
import type { Long } from '@grpc/proto-loader';

export interface ReplicationStepResponseInput {
  /**
   * Of `inspect`, by name.
   */
  'replicas'?: ({[key: string]: _tallship_v1_ReplicaReportInput});
  /**
   * Of `inspect`: why the node cannot have a pool, such as a kernel without btrfs. It may then have snapshots that it cannot see.
   */
  'obstacle'?: (string);
  /**
   * Of `snapshot`, by name: the snapshot with the volume's present content, which is an older one if nothing has changed.
   */
  'snapshots'?: ({[key: string]: string});
  /**
   * Of `convert`: a backup is reading the volume, so it cannot be switched now.
   */
  'isBusy'?: (boolean);
  /**
   * Of `send`: the length of the stream.
   */
  'bytes'?: (number | string | Long);
  /**
   * Of `activate`, `demote` and `keep`: `keep_as`, if that volume exists now.
   */
  'kept'?: (string);
}

export interface ReplicationStepResponse {
  /**
   * Of `inspect`, by name.
   */
  'replicas': ({[key: string]: _tallship_v1_ReplicaReport});
  /**
   * Of `inspect`: why the node cannot have a pool, such as a kernel without btrfs. It may then have snapshots that it cannot see.
   */
  'obstacle'?: (string);
  /**
   * Of `snapshot`, by name: the snapshot with the volume's present content, which is an older one if nothing has changed.
   */
  'snapshots': ({[key: string]: string});
  /**
   * Of `convert`: a backup is reading the volume, so it cannot be switched now.
   */
  'isBusy': (boolean);
  /**
   * Of `send`: the length of the stream.
   */
  'bytes': (number);
  /**
   * Of `activate`, `demote` and `keep`: `keep_as`, if that volume exists now.
   */
  'kept'?: (string);
}
