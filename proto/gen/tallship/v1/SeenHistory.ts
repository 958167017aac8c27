// @ts-nocheck
// Original file: history.proto

import type { HistoryPositionInput as _tallship_v1_HistoryPositionInput, HistoryPosition as _tallship_v1_HistoryPosition } from '../../tallship/v1/HistoryPosition.ts';

/**
 * What a node has seen of the cluster's history. A manager whose history lacks it answers with the reason `historyBehind`.
 */
export interface SeenHistoryInput {
  /**
   * The last position that a leader has sent to the node.
   */
  'position'?: (_tallship_v1_HistoryPositionInput);
  /**
   * The epochs that the node has followed before, and that a recovery or a restore has ended.
   */
  'formerEpochs'?: (number)[];
}

/**
 * What a node has seen of the cluster's history. A manager whose history lacks it answers with the reason `historyBehind`.
 */
export interface SeenHistory {
  /**
   * The last position that a leader has sent to the node.
   */
  'position': (_tallship_v1_HistoryPosition);
  /**
   * The epochs that the node has followed before, and that a recovery or a restore has ended.
   */
  'formerEpochs': (number)[];
}
