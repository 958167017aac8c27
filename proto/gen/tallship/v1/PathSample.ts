// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The overlay path from the reporting node to another.
 */
export interface PathSampleInput {
  'peerNodeId'?: (string);
  /**
   * `up`, `lossy`, `down`, or `mtu-blackhole`: packets above `mtu` are dropped, and the agent could not lower the path MTU.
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
  /**
   * The path through WireGuard. A peer can have both a clear and an encrypted path.
   */
  'encrypted'?: (boolean);
}

/**
 * The overlay path from the reporting node to another.
 */
export interface PathSample {
  'peerNodeId': (string);
  /**
   * `up`, `lossy`, `down`, or `mtu-blackhole`: packets above `mtu` are dropped, and the agent could not lower the path MTU.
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
  /**
   * The path through WireGuard. A peer can have both a clear and an encrypted path.
   */
  'encrypted': (boolean);
}
