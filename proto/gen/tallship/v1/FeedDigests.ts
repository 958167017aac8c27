// @ts-nocheck
// Original file: dispatcher.proto

import type { Long } from '@grpc/proto-loader';

export interface FeedDigestsInput {
  /**
   * The digest of each feed that the agent still has from an earlier session.
   */
  'digests'?: ({[key: string]: number | string | Long});
}

export interface FeedDigests {
  /**
   * The digest of each feed that the agent still has from an earlier session.
   */
  'digests': ({[key: string]: number});
}
