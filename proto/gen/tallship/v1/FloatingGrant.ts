// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingIpSpecInput as _tallship_v1_FloatingIpSpecInput, FloatingIpSpec as _tallship_v1_FloatingIpSpec } from '../../tallship/v1/FloatingIpSpec.ts';
import type { Long } from '@grpc/proto-loader';

export interface FloatingGrantInput {
  'address'?: (string);
  'createdAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_FloatingIpSpecInput);
  /**
   * No node has held the address yet, so another host may be using it.
   */
  'isNew'?: (boolean);
  /**
   * Empty unless the lease is this node's.
   */
  'leaseId'?: (string);
  /**
   * Counted from when the request was sent; 0: the node must not have the address.
   */
  'durationMs'?: (number);
}

export interface FloatingGrant {
  'address': (string);
  'createdAtMs': (number);
  'spec': (_tallship_v1_FloatingIpSpec);
  /**
   * No node has held the address yet, so another host may be using it.
   */
  'isNew': (boolean);
  /**
   * Empty unless the lease is this node's.
   */
  'leaseId': (string);
  /**
   * Counted from when the request was sent; 0: the node must not have the address.
   */
  'durationMs': (number);
}
