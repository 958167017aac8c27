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
}

/**
 * Asks an agent, on `ts.resend.<node>`, to publish reports again.
 */
export interface ResendRequest {
  'subject': (string);
  'runId': (string);
  'fromSequence': (number);
}
