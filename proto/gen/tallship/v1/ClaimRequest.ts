// @ts-nocheck
// Original file: dispatcher.proto

import type { HostClaimInput as _tallship_v1_HostClaimInput, HostClaim as _tallship_v1_HostClaim } from '../../tallship/v1/HostClaim.ts';
import type { SeenHistoryInput as _tallship_v1_SeenHistoryInput, SeenHistory as _tallship_v1_SeenHistory } from '../../tallship/v1/SeenHistory.ts';

export interface ClaimRequestInput {
  'claim'?: (_tallship_v1_HostClaimInput);
  /**
   * The address by which other nodes reach the caller, as in Hello.address.
   */
  'address'?: (string);
  /**
   * True if the host was refused as a copy of another host, and is to replace that original.
   */
  'takeOver'?: (boolean);
  /**
   * True if the host's disk is outdated, and the host asks to be taken back as the node, restored from a disk snapshot.
   */
  'rejoin'?: (boolean);
  /**
   * Used with `rejoin`. True if `address` is on one of the host's interfaces.
   */
  'hasAddress'?: (boolean);
  /**
   * Used with `rejoin`. A manager whose history lacks it does not take the host back.
   */
  'seen'?: (_tallship_v1_SeenHistoryInput);
}

export interface ClaimRequest {
  'claim'?: (_tallship_v1_HostClaim);
  /**
   * The address by which other nodes reach the caller, as in Hello.address.
   */
  'address': (string);
  /**
   * True if the host was refused as a copy of another host, and is to replace that original.
   */
  'takeOver': (boolean);
  /**
   * True if the host's disk is outdated, and the host asks to be taken back as the node, restored from a disk snapshot.
   */
  'rejoin'?: (boolean);
  /**
   * Used with `rejoin`. True if `address` is on one of the host's interfaces.
   */
  'hasAddress'?: (boolean);
  /**
   * Used with `rejoin`. A manager whose history lacks it does not take the host back.
   */
  'seen'?: (_tallship_v1_SeenHistory);
}
