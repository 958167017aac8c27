// @ts-nocheck
// Original file: floating-ip.proto

import type { Long } from '@grpc/proto-loader';

export interface FloatingLeaseInput {
  /**
   * New whenever the node or the duration changes.
   */
  'id'?: (string);
  'nodeId'?: (string);
  /**
   * What each renewal grants; 0 once the node must release the address.
   */
  'durationMs'?: (number);
  /**
   * The longest grant that the node may still be using.
   */
  'longestMs'?: (number);
  /**
   * The node has reported this ID.
   */
  'applied'?: (boolean);
  /**
   * The address is assigned and the hook has succeeded.
   */
  'ready'?: (boolean);
  'hookError'?: (string);
  'sinceMs'?: (number | string | Long);
}

export interface FloatingLease {
  /**
   * New whenever the node or the duration changes.
   */
  'id': (string);
  'nodeId': (string);
  /**
   * What each renewal grants; 0 once the node must release the address.
   */
  'durationMs': (number);
  /**
   * The longest grant that the node may still be using.
   */
  'longestMs': (number);
  /**
   * The node has reported this ID.
   */
  'applied': (boolean);
  /**
   * The address is assigned and the hook has succeeded.
   */
  'ready': (boolean);
  'hookError': (string);
  'sinceMs': (number);
}
