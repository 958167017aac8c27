// @ts-nocheck
// Original file: dispatcher.proto

import type { NodeDescriptionInput as _tallship_v1_NodeDescriptionInput, NodeDescription as _tallship_v1_NodeDescription } from '../../tallship/v1/NodeDescription.ts';
import type { FeedDigestsInput as _tallship_v1_FeedDigestsInput, FeedDigests as _tallship_v1_FeedDigests } from '../../tallship/v1/FeedDigests.ts';
import type { HostClaimInput as _tallship_v1_HostClaimInput, HostClaim as _tallship_v1_HostClaim } from '../../tallship/v1/HostClaim.ts';

export interface HelloInput {
  'description'?: (_tallship_v1_NodeDescriptionInput);
  /**
   * Address by which other nodes reach this one (underlay).
   */
  'address'?: (string);
  'vtepAddress'?: (string);
  /**
   * Present if the agent understands feeds.
   */
  'feeds'?: (_tallship_v1_FeedDigestsInput);
  'claim'?: (_tallship_v1_HostClaimInput);
  /**
   * A session without this flag ends the node's shutdown: the host is back.
   */
  'isShuttingDown'?: (boolean);
}

export interface Hello {
  'description': (_tallship_v1_NodeDescription);
  /**
   * Address by which other nodes reach this one (underlay).
   */
  'address': (string);
  'vtepAddress': (string);
  /**
   * Present if the agent understands feeds.
   */
  'feeds'?: (_tallship_v1_FeedDigests);
  'claim'?: (_tallship_v1_HostClaim);
  /**
   * A session without this flag ends the node's shutdown: the host is back.
   */
  'isShuttingDown'?: (boolean);
}
