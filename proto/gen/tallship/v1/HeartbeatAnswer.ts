// @ts-nocheck
// Original file: dispatcher.proto

import type { NetworkVersionInput as _tallship_v1_NetworkVersionInput, NetworkVersion as _tallship_v1_NetworkVersion } from '../../tallship/v1/NetworkVersion.ts';

export interface HeartbeatAnswerInput {
  /**
   * The newest versions of the networks on this host. Empty in sessions with feeds.
   */
  'networks'?: (_tallship_v1_NetworkVersionInput)[];
}

export interface HeartbeatAnswer {
  /**
   * The newest versions of the networks on this host. Empty in sessions with feeds.
   */
  'networks': (_tallship_v1_NetworkVersion)[];
}
