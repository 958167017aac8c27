// @ts-nocheck
// Original file: node-steps.proto

import type { Long } from '@grpc/proto-loader';

export interface ReplicaReportInput {
  /**
   * 0 if the node has seen none. It can be above the volume's after a restore of the cluster, or an activation that was given up.
   */
  'generation'?: (number | string | Long);
  /**
   * The node's writable volume of that name: `none`, `pooled`, or `plain`, which needs `convert`.
   */
  'volume'?: (string);
  /**
   * Complete and on disk, oldest first. An owner whose pool is almost full deletes its own.
   */
  'snapshots'?: (string)[];
  /**
   * The newest unpruned snapshot that the writable volume was taken as or activated from, even if a full pool has deleted it. Absent
   * once the volume was removed, recreated or replaced.
   */
  'basis'?: (string);
  /**
   * A standalone container that is running on a volume of this name that is no copy, and that the node then cannot replace.
   */
  'containerName'?: (string);
  /**
   * The newest snapshot that has the present content of the writable volume.
   */
  'twin'?: (string);
}

export interface ReplicaReport {
  /**
   * 0 if the node has seen none. It can be above the volume's after a restore of the cluster, or an activation that was given up.
   */
  'generation': (number);
  /**
   * The node's writable volume of that name: `none`, `pooled`, or `plain`, which needs `convert`.
   */
  'volume': (string);
  /**
   * Complete and on disk, oldest first. An owner whose pool is almost full deletes its own.
   */
  'snapshots': (string)[];
  /**
   * The newest unpruned snapshot that the writable volume was taken as or activated from, even if a full pool has deleted it. Absent
   * once the volume was removed, recreated or replaced.
   */
  'basis'?: (string);
  /**
   * A standalone container that is running on a volume of this name that is no copy, and that the node then cannot replace.
   */
  'containerName'?: (string);
  /**
   * The newest snapshot that has the present content of the writable volume.
   */
  'twin'?: (string);
}
