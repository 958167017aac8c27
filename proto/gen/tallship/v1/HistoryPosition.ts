// @ts-nocheck
// Original file: history.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A point in the cluster's history.
 */
export interface HistoryPositionInput {
  /**
   * The cluster's epoch, as in Cluster.epoch.
   */
  'epoch'?: (number);
  'timelineId'?: (string);
  /**
   * The store version.
   */
  'version'?: (number | string | Long);
}

/**
 * A point in the cluster's history.
 */
export interface HistoryPosition {
  /**
   * The cluster's epoch, as in Cluster.epoch.
   */
  'epoch': (number);
  'timelineId': (string);
  /**
   * The store version.
   */
  'version': (number);
}
