// @ts-nocheck
// Original file: telemetry.proto

import type { NodeReportInput as _tallship_v1_NodeReportInput, NodeReport as _tallship_v1_NodeReport } from '../../tallship/v1/NodeReport.ts';

export interface ReportBatchInput {
  /**
   * Stored reports come in no particular order.
   */
  'reports'?: (_tallship_v1_NodeReportInput)[];
  /**
   * Set once, after the stored reports.
   */
  'caughtUp'?: (boolean);
}

export interface ReportBatch {
  /**
   * Stored reports come in no particular order.
   */
  'reports': (_tallship_v1_NodeReport)[];
  /**
   * Set once, after the stored reports.
   */
  'caughtUp': (boolean);
}
