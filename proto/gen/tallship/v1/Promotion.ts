// @ts-nocheck
// Original file: replication.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A decision to make a standby copy the volume's current copy. No task is assigned to the volume until the promotion is complete or has
 * failed.
 */
export interface PromotionInput {
  'id'?: (string);
  'fromId'?: (string);
  'toId'?: (string);
  /**
   * As in Failover.
   */
  'snapshotAtMs'?: (number | string | Long);
  /**
   * All the volumes that are promoted together.
   */
  'sources'?: (string)[];
  'isAutomatic'?: (boolean);
  /**
   * True if the user has confirmed that the owner's host is off.
   */
  'isConfirmed'?: (boolean);
  /**
   * The generation that the target node gets. It is set once the old owner is fenced; from then on, the target may have made its copy
   * writable.
   */
  'generation'?: (number | string | Long);
  /**
   * Why the promotion failed. A failed promotion holds no task back.
   */
  'error'?: (string);
  'startedAtMs'?: (number | string | Long);
  'snapshotId'?: (string);
  /**
   * True if a user cancelled the promotion. `error` says so too.
   */
  'isCancelled'?: (boolean);
}

/**
 * A decision to make a standby copy the volume's current copy. No task is assigned to the volume until the promotion is complete or has
 * failed.
 */
export interface Promotion {
  'id': (string);
  'fromId': (string);
  'toId': (string);
  /**
   * As in Failover.
   */
  'snapshotAtMs': (number);
  /**
   * All the volumes that are promoted together.
   */
  'sources': (string)[];
  'isAutomatic': (boolean);
  /**
   * True if the user has confirmed that the owner's host is off.
   */
  'isConfirmed': (boolean);
  /**
   * The generation that the target node gets. It is set once the old owner is fenced; from then on, the target may have made its copy
   * writable.
   */
  'generation': (number);
  /**
   * Why the promotion failed. A failed promotion holds no task back.
   */
  'error': (string);
  'startedAtMs': (number);
  'snapshotId': (string);
  /**
   * True if a user cancelled the promotion. `error` says so too.
   */
  'isCancelled'?: (boolean);
}
