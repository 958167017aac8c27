// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Asks an agent, on `ts.resend.<node>`, to publish reports again.
 */
export interface ResendRequestInput {
  'subject'?: (string);
  'runId'?: (string);
  'fromSequence'?: (number | string | Long);
  /**
   * Asks instead for the next report, ahead of its period. The leader sets it alone, so agents that do not know it find nothing to resend.
   */
  'flush'?: (boolean);
}

/**
 * Asks an agent, on `ts.resend.<node>`, to publish reports again.
 */
export interface ResendRequest {
  'subject': (string);
  'runId': (string);
  'fromSequence': (number);
  /**
   * Asks instead for the next report, ahead of its period. The leader sets it alone, so agents that do not know it find nothing to resend.
   */
  'flush'?: (boolean);
}
