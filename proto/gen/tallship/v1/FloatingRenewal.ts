// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingReportInput as _tallship_v1_FloatingReportInput, FloatingReport as _tallship_v1_FloatingReport } from '../../tallship/v1/FloatingReport.ts';

export interface FloatingRenewalInput {
  /**
   * An address is left out while the node is still checking it.
   */
  'reports'?: (_tallship_v1_FloatingReportInput)[];
  /**
   * The agent is about to stop, and its manager with it.
   */
  'stopping'?: (boolean);
}

export interface FloatingRenewal {
  /**
   * An address is left out while the node is still checking it.
   */
  'reports': (_tallship_v1_FloatingReport)[];
  /**
   * The agent is about to stop, and its manager with it.
   */
  'stopping': (boolean);
}
