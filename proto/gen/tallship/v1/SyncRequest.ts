// @ts-nocheck
// Original file: control.proto

import type { KindInput as _tallship_v1_KindInput, Kind as _tallship_v1_Kind } from '../../tallship/v1/Kind.ts';

export interface SyncRequestInput {
  'kinds'?: (_tallship_v1_KindInput)[];
  /**
   * Also report the task counts of services.
   */
  'taskCounts'?: (boolean);
}

export interface SyncRequest {
  'kinds': (_tallship_v1_Kind)[];
  /**
   * Also report the task counts of services.
   */
  'taskCounts': (boolean);
}
