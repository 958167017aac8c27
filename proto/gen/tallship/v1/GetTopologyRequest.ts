// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface GetTopologyRequestInput {
  /**
   * 0 for the present.
   */
  'atMs'?: (number | string | Long);
}

export interface GetTopologyRequest {
  /**
   * 0 for the present.
   */
  'atMs': (number);
}
