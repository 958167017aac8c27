// @ts-nocheck
// Original file: notifications.proto

import type { LogScopeInput as _tallship_v1_LogScopeInput, LogScope as _tallship_v1_LogScope } from '../../tallship/v1/LogScope.ts';

export interface ServiceLogInput {
  'serviceId'?: (string);
  'serviceName'?: (string);
  'scope'?: (_tallship_v1_LogScopeInput);
}

export interface ServiceLog {
  'serviceId': (string);
  'serviceName': (string);
  'scope': (_tallship_v1_LogScope);
}
