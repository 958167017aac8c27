// @ts-nocheck
// Original file: replication.proto

import type { Long } from '@grpc/proto-loader';

export interface ReplicaSnapshotInput {
  /**
   * When the volume last had this content. The copies of volumes that are used together have the same time.
   */
  'takenAtMs'?: (number | string | Long);
  /**
   * Volume.generation at that time.
   */
  'generation'?: (number | string | Long);
  /**
   * Its name on the nodes: `<time of creation>-<version of the store>`.
   */
  'id'?: (string);
}

export interface ReplicaSnapshot {
  /**
   * When the volume last had this content. The copies of volumes that are used together have the same time.
   */
  'takenAtMs': (number);
  /**
   * Volume.generation at that time.
   */
  'generation': (number);
  /**
   * Its name on the nodes: `<time of creation>-<version of the store>`.
   */
  'id': (string);
}
