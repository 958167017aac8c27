// @ts-nocheck
// Original file: dispatcher.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A feed is a set of items that the leader replicates to the agents that need it.
 */
export interface FeedUpdateInput {
  /**
   * `nodes`, `mesh` (the published ports), `ingress` (only for ingress nodes), or the id of a network that the node has a task in.
   */
  'feed'?: (string);
  /**
   * The version and digest of the state after this update. Equal content has the same digest under every leader.
   */
  'version'?: (number | string | Long);
  'digest'?: (number | string | Long);
  /**
   * The pages start from an empty set.
   */
  'reset'?: (boolean);
  /**
   * More pages follow in the feed's next update, and must be applied together with these.
   */
  'partial'?: (boolean);
  /**
   * Each is a FeedPage, compressed with zstd.
   */
  'pages'?: (Buffer | Uint8Array | string)[];
}

/**
 * A feed is a set of items that the leader replicates to the agents that need it.
 */
export interface FeedUpdate {
  /**
   * `nodes`, `mesh` (the published ports), `ingress` (only for ingress nodes), or the id of a network that the node has a task in.
   */
  'feed': (string);
  /**
   * The version and digest of the state after this update. Equal content has the same digest under every leader.
   */
  'version': (number);
  'digest': (number);
  /**
   * The pages start from an empty set.
   */
  'reset': (boolean);
  /**
   * More pages follow in the feed's next update, and must be applied together with these.
   */
  'partial': (boolean);
  /**
   * Each is a FeedPage, compressed with zstd.
   */
  'pages': (Buffer)[];
}
