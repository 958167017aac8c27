// @ts-nocheck
// Original file: tunnel.proto

import type { Long } from '@grpc/proto-loader';

/**
 * What the sender of a stream tells its receiver, in this order.
 */
export interface BypassSignalInput {
  /**
   * The sender has begun to listen and dial.
   */
  'offer'?: (boolean);
  /**
   * The rest of the data is on the connection of this name.
   */
  'switchTo'?: (string);
  /**
   * With `end`: how much data that was.
   */
  'sentBytes'?: (number | string | Long);
}

/**
 * What the sender of a stream tells its receiver, in this order.
 */
export interface BypassSignal {
  /**
   * The sender has begun to listen and dial.
   */
  'offer': (boolean);
  /**
   * The rest of the data is on the connection of this name.
   */
  'switchTo': (string);
  /**
   * With `end`: how much data that was.
   */
  'sentBytes'?: (number);
}
