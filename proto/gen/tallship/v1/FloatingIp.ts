// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingIpSpecInput as _tallship_v1_FloatingIpSpecInput, FloatingIpSpec as _tallship_v1_FloatingIpSpec } from '../../tallship/v1/FloatingIpSpec.ts';
import type { FloatingLeaseInput as _tallship_v1_FloatingLeaseInput, FloatingLease as _tallship_v1_FloatingLease } from '../../tallship/v1/FloatingLease.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Stored. Its ID is the address in canonical form.
 */
export interface FloatingIpInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_FloatingIpSpecInput);
  /**
   * Absent while no node can have the address.
   */
  'lease'?: (_tallship_v1_FloatingLeaseInput);
  /**
   * Why the last lease ended or is ending. Empty until the first does.
   */
  'releaseReason'?: (string);
  /**
   * The node that a user has chosen as the next holder.
   */
  'targetNodeId'?: (string);
  /**
   * The object is deleted when its lease has ended.
   */
  'removing'?: (boolean);
}

/**
 * Stored. Its ID is the address in canonical form.
 */
export interface FloatingIp {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'spec': (_tallship_v1_FloatingIpSpec);
  /**
   * Absent while no node can have the address.
   */
  'lease'?: (_tallship_v1_FloatingLease);
  /**
   * Why the last lease ended or is ending. Empty until the first does.
   */
  'releaseReason': (string);
  /**
   * The node that a user has chosen as the next holder.
   */
  'targetNodeId': (string);
  /**
   * The object is deleted when its lease has ended.
   */
  'removing': (boolean);
}
