// @ts-nocheck
// Original file: telemetry.proto

import type { UsageSubjectInput as _tallship_v1_UsageSubjectInput, UsageSubject as _tallship_v1_UsageSubject } from '../../tallship/v1/UsageSubject.ts';
import type { Long } from '@grpc/proto-loader';

export interface ReadUsageRequestInput {
  /**
   * The start of the time range. The range is cut to the 24 hours before its end.
   */
  'sinceMs'?: (number | string | Long);
  /**
   * The end of the time range, or 0 for the present.
   */
  'untilMs'?: (number | string | Long);
  'subject'?: (_tallship_v1_UsageSubjectInput);
  /**
   * The names of the services whose usage or whose tasks' usage is wanted, or the IDs of the nodes. Empty selects all.
   */
  'selected'?: (string)[];
}

export interface ReadUsageRequest {
  /**
   * The start of the time range. The range is cut to the 24 hours before its end.
   */
  'sinceMs': (number);
  /**
   * The end of the time range, or 0 for the present.
   */
  'untilMs': (number);
  'subject': (_tallship_v1_UsageSubject);
  /**
   * The names of the services whose usage or whose tasks' usage is wanted, or the IDs of the nodes. Empty selects all.
   */
  'selected': (string)[];
}
