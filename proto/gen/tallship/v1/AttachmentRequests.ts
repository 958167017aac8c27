// @ts-nocheck
// Original file: dispatcher.proto

import type { EndpointRequestInput as _tallship_v1_EndpointRequestInput, EndpointRequest as _tallship_v1_EndpointRequest } from '../../tallship/v1/EndpointRequest.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * All overlay endpoints that the node's standalone containers need. The leader releases any others of the node.
 */
export interface AttachmentRequestsInput {
  'sequence'?: (number | string | Long);
  'endpoints'?: (_tallship_v1_EndpointRequestInput)[];
}

/**
 * All overlay endpoints that the node's standalone containers need. The leader releases any others of the node.
 */
export interface AttachmentRequests {
  'sequence': (number);
  'endpoints': (_tallship_v1_EndpointRequest)[];
}
