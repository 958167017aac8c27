// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface FlowDenialInput {
  /**
   * The list that has no rule for the flow, such as `allow-from of shop_db`.
   */
  'rule'?: (string);
  /**
   * The policy was in audit mode, so the attempts passed.
   */
  'audit'?: (boolean);
  'attempts'?: (number | string | Long);
}

export interface FlowDenial {
  /**
   * The list that has no rule for the flow, such as `allow-from of shop_db`.
   */
  'rule': (string);
  /**
   * The policy was in audit mode, so the attempts passed.
   */
  'audit': (boolean);
  'attempts': (number);
}
