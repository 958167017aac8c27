// @ts-nocheck
// Original file: history.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The part of the store's history that one leader wrote. A manager that was restored from an older disk uses Raft terms and store versions
 * a second time, but never a timeline's random ID.
 */
export interface HistoryTimelineInput {
  'id'?: (string);
  /**
   * The store version at which the previous timeline ends.
   */
  'afterVersion'?: (number | string | Long);
  /**
   * The leader's epoch, as in Cluster.epoch.
   */
  'epoch'?: (number);
}

/**
 * The part of the store's history that one leader wrote. A manager that was restored from an older disk uses Raft terms and store versions
 * a second time, but never a timeline's random ID.
 */
export interface HistoryTimeline {
  'id': (string);
  /**
   * The store version at which the previous timeline ends.
   */
  'afterVersion': (number);
  /**
   * The leader's epoch, as in Cluster.epoch.
   */
  'epoch'?: (number);
}
