// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The overlay path from the reporting node to another.
 */
export interface PathSampleInput {
  'peerNodeId'?: (string);
  /**
   * `up`, `lossy` or `down`.
   */
  'state'?: (string);
  /**
   * From 0 to 1.
   */
  'loss'?: (number | string);
  'rttMs'?: (number | string);
  /**
   * 0 if unknown.
   */
  'mtu'?: (number);
  /**
   * When the path entered this state; 0 if unknown.
   */
  'sinceMs'?: (number | string | Long);
}

/**
 * The overlay path from the reporting node to another.
 */
export interface PathSample {
  'peerNodeId': (string);
  /**
   * `up`, `lossy` or `down`.
   */
  'state': (string);
  /**
   * From 0 to 1.
   */
  'loss': (number);
  'rttMs': (number);
  /**
   * 0 if unknown.
   */
  'mtu': (number);
  /**
   * When the path entered this state; 0 if unknown.
   */
  'sinceMs': (number);
}
