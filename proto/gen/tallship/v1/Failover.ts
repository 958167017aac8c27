// @ts-nocheck
// Original file: replication.proto

import type { Long } from '@grpc/proto-loader';

export interface FailoverInput {
  /**
   * The ID of the promotion that carried out this failover.
   */
  'id'?: (string);
  'atMs'?: (number | string | Long);
  /**
   * The hostname of the old owner. `to` is that of the new owner.
   */
  'from'?: (string);
  'to'?: (string);
  'isAutomatic'?: (boolean);
  /**
   * The time up to which the promoted snapshot has the old owner's writes. For a diverged snapshot, that is when the Volume was created.
   */
  'snapshotAtMs'?: (number | string | Long);
  /**
   * The span of writes that may be lost: from the snapshot until the old owner's tasks had ended or were fenced. For a silent
   * owner without a fence, it ends when the failure was noticed.
   */
  'lostMs'?: (number | string | Long);
  /**
   * The name that the old owner's data gets when its node returns. Empty if that node was up and had lost the data.
   */
  'divergedVolume'?: (string);
  /**
   * The Volume's new generation.
   */
  'generation'?: (number | string | Long);
  /**
   * All the volumes that failed over together.
   */
  'sources'?: (string)[];
  /**
   * True if the old owner still reported to the leader, so it cannot have written unseen after `lost_ms`.
   */
  'isOwnerConnected'?: (boolean);
  /**
   * True if the old owner was silent, and its fence had stopped its tasks by the end of `lost_ms`.
   */
  'isOwnerFenced'?: (boolean);
  /**
   * The time of the promoted snapshot, if it had diverged; see ReplicaSnapshot.generation.
   */
  'divergedCopyAtMs'?: (number | string | Long);
}

export interface Failover {
  /**
   * The ID of the promotion that carried out this failover.
   */
  'id': (string);
  'atMs': (number);
  /**
   * The hostname of the old owner. `to` is that of the new owner.
   */
  'from': (string);
  'to': (string);
  'isAutomatic': (boolean);
  /**
   * The time up to which the promoted snapshot has the old owner's writes. For a diverged snapshot, that is when the Volume was created.
   */
  'snapshotAtMs': (number);
  /**
   * The span of writes that may be lost: from the snapshot until the old owner's tasks had ended or were fenced. For a silent
   * owner without a fence, it ends when the failure was noticed.
   */
  'lostMs': (number);
  /**
   * The name that the old owner's data gets when its node returns. Empty if that node was up and had lost the data.
   */
  'divergedVolume': (string);
  /**
   * The Volume's new generation.
   */
  'generation': (number);
  /**
   * All the volumes that failed over together.
   */
  'sources': (string)[];
  /**
   * True if the old owner still reported to the leader, so it cannot have written unseen after `lost_ms`.
   */
  'isOwnerConnected'?: (boolean);
  /**
   * True if the old owner was silent, and its fence had stopped its tasks by the end of `lost_ms`.
   */
  'isOwnerFenced'?: (boolean);
  /**
   * The time of the promoted snapshot, if it had diverged; see ReplicaSnapshot.generation.
   */
  'divergedCopyAtMs'?: (number);
}
