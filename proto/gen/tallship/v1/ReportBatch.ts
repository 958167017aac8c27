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
  /**
   * Further stored reports as the manager keeps them: each is a NodeReport, compressed with raw DEFLATE.
   */
  'packedReports'?: (Buffer | Uint8Array | string)[];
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
  /**
   * Further stored reports as the manager keeps them: each is a NodeReport, compressed with raw DEFLATE.
   */
  'packedReports': (Buffer)[];
}
