// @ts-nocheck
// Original file: dispatcher.proto

import type { NodeDescriptionInput as _tallship_v1_NodeDescriptionInput, NodeDescription as _tallship_v1_NodeDescription } from '../../tallship/v1/NodeDescription.ts';
import type { FeedDigestsInput as _tallship_v1_FeedDigestsInput, FeedDigests as _tallship_v1_FeedDigests } from '../../tallship/v1/FeedDigests.ts';
import type { HostClaimInput as _tallship_v1_HostClaimInput, HostClaim as _tallship_v1_HostClaim } from '../../tallship/v1/HostClaim.ts';
import type { SeenHistoryInput as _tallship_v1_SeenHistoryInput, SeenHistory as _tallship_v1_SeenHistory } from '../../tallship/v1/SeenHistory.ts';

export interface HelloInput {
  'description'?: (_tallship_v1_NodeDescriptionInput);
  /**
   * Address by which other nodes reach this one (underlay).
   */
  'address'?: (string);
  'vtepAddress'?: (string);
  /**
   * The state of the agent's feeds (see FeedUpdate). It is present only if the agent supports feeds.
   */
  'feeds'?: (_tallship_v1_FeedDigestsInput);
  'claim'?: (_tallship_v1_HostClaimInput);
  /**
   * True if the host is still shutting down. A session without this flag ends the node's shutdown, because the host is back.
   */
  'isShuttingDown'?: (boolean);
  /**
   * True if this agent has announced its exit. A session without this flag clears `NodeStatus.exit_announced_at_ms`.
   */
  'isExiting'?: (boolean);
  'seen'?: (_tallship_v1_SeenHistoryInput);
}

export interface Hello {
  'description': (_tallship_v1_NodeDescription);
  /**
   * Address by which other nodes reach this one (underlay).
   */
  'address': (string);
  'vtepAddress': (string);
  /**
   * The state of the agent's feeds (see FeedUpdate). It is present only if the agent supports feeds.
   */
  'feeds'?: (_tallship_v1_FeedDigests);
  'claim'?: (_tallship_v1_HostClaim);
  /**
   * True if the host is still shutting down. A session without this flag ends the node's shutdown, because the host is back.
   */
  'isShuttingDown'?: (boolean);
  /**
   * True if this agent has announced its exit. A session without this flag clears `NodeStatus.exit_announced_at_ms`.
   */
  'isExiting'?: (boolean);
  'seen'?: (_tallship_v1_SeenHistory);
}
