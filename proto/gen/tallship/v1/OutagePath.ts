// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface OutagePathInput {
  'nodeId'?: (string);
  'hostname'?: (string);
  'peerNodeId'?: (string);
  'peerHostname'?: (string);
  /**
   * This path's own part of the outage. The end is 0 while it lasts.
   */
  'startMs'?: (number | string | Long);
  'endMs'?: (number | string | Long);
}

export interface OutagePath {
  'nodeId': (string);
  'hostname': (string);
  'peerNodeId': (string);
  'peerHostname': (string);
  /**
   * This path's own part of the outage. The end is 0 while it lasts.
   */
  'startMs': (number);
  'endMs': (number);
}
