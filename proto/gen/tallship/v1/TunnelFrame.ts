// @ts-nocheck
// Original file: tunnel.proto

import type { TunnelTargetInput as _tallship_v1_TunnelTargetInput, TunnelTarget as _tallship_v1_TunnelTarget } from '../../tallship/v1/TunnelTarget.ts';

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
}
