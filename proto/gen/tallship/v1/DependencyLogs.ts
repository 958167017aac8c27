// @ts-nocheck
// Original file: notifications.proto

import type { ServiceLogInput as _tallship_v1_ServiceLogInput, ServiceLog as _tallship_v1_ServiceLog } from '../../tallship/v1/ServiceLog.ts';

export interface DependencyLogsInput {
  /**
   * Direct dependencies come first.
   */
  'services'?: (_tallship_v1_ServiceLogInput)[];
}

export interface DependencyLogs {
  /**
   * Direct dependencies come first.
   */
  'services': (_tallship_v1_ServiceLog)[];
}
