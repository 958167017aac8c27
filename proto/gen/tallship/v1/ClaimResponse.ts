// @ts-nocheck
// Original file: dispatcher.proto

import type { Long } from '@grpc/proto-loader';

export interface ClaimResponseInput {
  /**
   * With `take_over` or `rejoin`: the generation that the leader will accept.
   */
  'generation'?: (number | string | Long);
}

export interface ClaimResponse {
  /**
   * With `take_over` or `rejoin`: the generation that the leader will accept.
   */
  'generation': (number);
}
