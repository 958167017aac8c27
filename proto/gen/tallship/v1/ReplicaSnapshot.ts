// @ts-nocheck
// Original file: replication.proto

import type { Long } from '@grpc/proto-loader';

export interface ReplicaSnapshotInput {
  /**
   * When the volume last had this content. The copies of volumes that are used together have the same time.
   */
  'takenAtMs'?: (number | string | Long);
  /**
   * The value of Volume.generation at `taken_at_ms`. It is 0 if the snapshot has diverged: it may follow a change of owner or a restore
   * that the store lacks, so it is unknown which of the owner's writes it has.
   */
  'generation'?: (number | string | Long);
  /**
   * The snapshot's name on the nodes: `<time of creation>-<version of the store>`.
   */
  'id'?: (string);
}

export interface ReplicaSnapshot {
  /**
   * When the volume last had this content. The copies of volumes that are used together have the same time.
   */
  'takenAtMs': (number);
  /**
   * The value of Volume.generation at `taken_at_ms`. It is 0 if the snapshot has diverged: it may follow a change of owner or a restore
   * that the store lacks, so it is unknown which of the owner's writes it has.
   */
  'generation': (number);
  /**
   * The snapshot's name on the nodes: `<time of creation>-<version of the store>`.
   */
  'id': (string);
}
