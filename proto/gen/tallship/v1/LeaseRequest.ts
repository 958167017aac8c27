// @ts-nocheck
// Original file: dispatcher.proto

import type { SeenHistoryInput as _tallship_v1_SeenHistoryInput, SeenHistory as _tallship_v1_SeenHistory } from '../../tallship/v1/SeenHistory.ts';

export interface LeaseRequestInput {
  'taskId'?: (string);
  'seen'?: (_tallship_v1_SeenHistoryInput);
  /**
   * The `sequence` of the standby nodes that the agent has for this task.
   */
  'standbySequence'?: (number);
}

export interface LeaseRequest {
  'taskId': (string);
  'seen'?: (_tallship_v1_SeenHistory);
  /**
   * The `sequence` of the standby nodes that the agent has for this task.
   */
  'standbySequence'?: (number);
}
