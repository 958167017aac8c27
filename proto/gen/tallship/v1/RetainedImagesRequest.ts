// @ts-nocheck
// Original file: dispatcher.proto

import type { SeenHistoryInput as _tallship_v1_SeenHistoryInput, SeenHistory as _tallship_v1_SeenHistory } from '../../tallship/v1/SeenHistory.ts';

export interface RetainedImagesRequestInput {
  /**
   * Accepts the manager's last known state when there is no quorum, which full disks can cause.
   */
  'allowStale'?: (boolean);
  /**
   * If true, lists only the images that a failover to this node's standby copies would need.
   */
  'forStandbys'?: (boolean);
  'seen'?: (_tallship_v1_SeenHistoryInput);
}

export interface RetainedImagesRequest {
  /**
   * Accepts the manager's last known state when there is no quorum, which full disks can cause.
   */
  'allowStale': (boolean);
  /**
   * If true, lists only the images that a failover to this node's standby copies would need.
   */
  'forStandbys': (boolean);
  'seen'?: (_tallship_v1_SeenHistory);
}
