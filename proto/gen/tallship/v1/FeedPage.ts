// @ts-nocheck
// Original file: dispatcher.proto

import type { NetworkEndpointInput as _tallship_v1_NetworkEndpointInput, NetworkEndpoint as _tallship_v1_NetworkEndpoint } from '../../tallship/v1/NetworkEndpoint.ts';
import type { NetworkServiceInput as _tallship_v1_NetworkServiceInput, NetworkService as _tallship_v1_NetworkService } from '../../tallship/v1/NetworkService.ts';
import type { NodeAddressInput as _tallship_v1_NodeAddressInput, NodeAddress as _tallship_v1_NodeAddress } from '../../tallship/v1/NodeAddress.ts';
import type { PublishedServiceInput as _tallship_v1_PublishedServiceInput, PublishedService as _tallship_v1_PublishedService } from '../../tallship/v1/PublishedService.ts';

export interface FeedPageInput {
  'endpoints'?: (_tallship_v1_NetworkEndpointInput)[];
  'services'?: (_tallship_v1_NetworkServiceInput)[];
  'nodes'?: (_tallship_v1_NodeAddressInput)[];
  'published'?: (_tallship_v1_PublishedServiceInput)[];
  'removedIds'?: (string)[];
  /**
   * Known endpoints that are now `ready` and not `starting`, and otherwise unchanged.
   */
  'readyIds'?: (string)[];
}

export interface FeedPage {
  'endpoints': (_tallship_v1_NetworkEndpoint)[];
  'services': (_tallship_v1_NetworkService)[];
  'nodes': (_tallship_v1_NodeAddress)[];
  'published': (_tallship_v1_PublishedService)[];
  'removedIds': (string)[];
  /**
   * Known endpoints that are now `ready` and not `starting`, and otherwise unchanged.
   */
  'readyIds': (string)[];
}
