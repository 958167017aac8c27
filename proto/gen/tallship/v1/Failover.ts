// @ts-nocheck
// Original file: replication.proto

import type { Long } from '@grpc/proto-loader';

export interface FailoverInput {
  /**
   * Of the promotion.
   */
  'id'?: (string);
  'atMs'?: (number | string | Long);
  /**
   * Hostnames.
   */
  'from'?: (string);
  'to'?: (string);
  'isAutomatic'?: (boolean);
  /**
   * What was written after this is not in the volume.
   */
  'snapshotAtMs'?: (number | string | Long);
  /**
   * From the snapshot until the old owner was found to be lost.
   */
  'lostMs'?: (number | string | Long);
  /**
   * The name that the old owner's data gets when its node returns.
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
}

export interface Failover {
  /**
   * Of the promotion.
   */
  'id': (string);
  'atMs': (number);
  /**
   * Hostnames.
   */
  'from': (string);
  'to': (string);
  'isAutomatic': (boolean);
  /**
   * What was written after this is not in the volume.
   */
  'snapshotAtMs': (number);
  /**
   * From the snapshot until the old owner was found to be lost.
   */
  'lostMs': (number);
  /**
   * The name that the old owner's data gets when its node returns.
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
}
