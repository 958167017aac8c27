// @ts-nocheck
// Original file: dispatcher.proto

import type { HostClaimInput as _tallship_v1_HostClaimInput, HostClaim as _tallship_v1_HostClaim } from '../../tallship/v1/HostClaim.ts';

export interface ClaimRequestInput {
  'claim'?: (_tallship_v1_HostClaimInput);
  /**
   * As in Hello.
   */
  'address'?: (string);
  /**
   * The host was refused as a copy, and is to replace the original.
   */
  'takeOver'?: (boolean);
  /**
   * The host's disk is outdated, and it asks to be taken back as the node restored from a snapshot.
   */
  'rejoin'?: (boolean);
  /**
   * With `rejoin`: `address` is on one of the host's interfaces.
   */
  'hasAddress'?: (boolean);
}

export interface ClaimRequest {
  'claim'?: (_tallship_v1_HostClaim);
  /**
   * As in Hello.
   */
  'address': (string);
  /**
   * The host was refused as a copy, and is to replace the original.
   */
  'takeOver': (boolean);
  /**
   * The host's disk is outdated, and it asks to be taken back as the node restored from a snapshot.
   */
  'rejoin'?: (boolean);
  /**
   * With `rejoin`: `address` is on one of the host's interfaces.
   */
  'hasAddress'?: (boolean);
}
