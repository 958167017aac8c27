// @ts-nocheck
// Original file: objects.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Tells a node's host from copies of its disk. See manager/dispatcher/host-claims.ts.
 */
export interface HostClaimInput {
  /**
   * Advances on the host's disk first and here second, so only a copy has a lower one.
   */
  'generation'?: (number | string | Long);
  /**
   * Random, and kept in /run: it survives restarts of the agent, but is in no copy of the disk.
   */
  'bootId'?: (string);
}

/**
 * Tells a node's host from copies of its disk. See manager/dispatcher/host-claims.ts.
 */
export interface HostClaim {
  /**
   * Advances on the host's disk first and here second, so only a copy has a lower one.
   */
  'generation': (number);
  /**
   * Random, and kept in /run: it survives restarts of the agent, but is in no copy of the disk.
   */
  'bootId': (string);
}
