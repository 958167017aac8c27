// @ts-nocheck
// Original file: dispatcher.proto

import type { EndpointInput as _tallship_v1_EndpointInput, Endpoint as _tallship_v1_Endpoint } from '../../tallship/v1/Endpoint.ts';
import type { Long } from '@grpc/proto-loader';

export interface AttachmentResultsInput {
  /**
   * That of the requests.
   */
  'sequence'?: (number | string | Long);
  'endpoints'?: (_tallship_v1_EndpointInput)[];
  /**
   * Why the other requests were refused, by ID.
   */
  'errors'?: ({[key: string]: string});
}

export interface AttachmentResults {
  /**
   * That of the requests.
   */
  'sequence': (number);
  'endpoints': (_tallship_v1_Endpoint)[];
  /**
   * Why the other requests were refused, by ID.
   */
  'errors': ({[key: string]: string});
}
