// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingReportInput as _tallship_v1_FloatingReportInput, FloatingReport as _tallship_v1_FloatingReport } from '../../tallship/v1/FloatingReport.ts';
import type { SeenHistoryInput as _tallship_v1_SeenHistoryInput, SeenHistory as _tallship_v1_SeenHistory } from '../../tallship/v1/SeenHistory.ts';

export interface FloatingRenewalInput {
  /**
   * The node's report on each floating IP. An address is left out while the node is still checking it.
   */
  'reports'?: (_tallship_v1_FloatingReportInput)[];
  /**
   * True if the agent is about to stop, together with its manager.
   */
  'stopping'?: (boolean);
  'seen'?: (_tallship_v1_SeenHistoryInput);
}

export interface FloatingRenewal {
  /**
   * The node's report on each floating IP. An address is left out while the node is still checking it.
   */
  'reports': (_tallship_v1_FloatingReport)[];
  /**
   * True if the agent is about to stop, together with its manager.
   */
  'stopping': (boolean);
  'seen'?: (_tallship_v1_SeenHistory);
}
