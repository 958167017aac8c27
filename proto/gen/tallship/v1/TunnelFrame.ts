// @ts-nocheck
// Original file: tunnel.proto

import type { TunnelTargetInput as _tallship_v1_TunnelTargetInput, TunnelTarget as _tallship_v1_TunnelTarget } from '../../tallship/v1/TunnelTarget.ts';
import type { BypassGrantInput as _tallship_v1_BypassGrantInput, BypassGrant as _tallship_v1_BypassGrant } from '../../tallship/v1/BypassGrant.ts';
import type { BypassSignalInput as _tallship_v1_BypassSignalInput, BypassSignal as _tallship_v1_BypassSignal } from '../../tallship/v1/BypassSignal.ts';

export interface TunnelFrameInput {
  /**
   * First frame of the client only.
   */
  'target'?: (_tallship_v1_TunnelTargetInput);
  'data'?: (Buffer | Uint8Array | string);
  /**
   * Half-close: this side has finished sending.
   */
  'end'?: (boolean);
  /**
   * The tunnel failed: what and why.
   */
  'error'?: (string);
  /**
   * From the leader only, with or before the first data: the ends may connect to each other.
   */
  'grant'?: (_tallship_v1_BypassGrantInput);
  /**
   * From one end to the other.
   */
  'bypass'?: (_tallship_v1_BypassSignalInput);
  /**
   * First frame of the client only: asks for a grant.
   */
  'wantsBypass'?: (boolean);
}

export interface TunnelFrame {
  /**
   * First frame of the client only.
   */
  'target'?: (_tallship_v1_TunnelTarget);
  'data': (Buffer);
  /**
   * Half-close: this side has finished sending.
   */
  'end': (boolean);
  /**
   * The tunnel failed: what and why.
   */
  'error': (string);
  /**
   * From the leader only, with or before the first data: the ends may connect to each other.
   */
  'grant'?: (_tallship_v1_BypassGrant);
  /**
   * From one end to the other.
   */
  'bypass'?: (_tallship_v1_BypassSignal);
  /**
   * First frame of the client only: asks for a grant.
   */
  'wantsBypass'?: (boolean);
}
