// @ts-nocheck
// Original file: tunnel.proto

import type { TunnelTargetInput as _tallship_v1_TunnelTargetInput, TunnelTarget as _tallship_v1_TunnelTarget } from '../../tallship/v1/TunnelTarget.ts';
import type { BypassGrantInput as _tallship_v1_BypassGrantInput, BypassGrant as _tallship_v1_BypassGrant } from '../../tallship/v1/BypassGrant.ts';
import type { BypassSignalInput as _tallship_v1_BypassSignalInput, BypassSignal as _tallship_v1_BypassSignal } from '../../tallship/v1/BypassSignal.ts';
import type { FaultInput as _tallship_v1_FaultInput, Fault as _tallship_v1_Fault } from '../../tallship/v1/Fault.ts';

export interface TunnelFrameInput {
  /**
   * Where the tunnel leads. Only the client's first frame sets it.
   */
  'target'?: (_tallship_v1_TunnelTargetInput);
  'data'?: (Buffer | Uint8Array | string);
  /**
   * Half-close: this side has finished sending.
   */
  'end'?: (boolean);
  /**
   * If set, the tunnel has failed, and this message says why.
   */
  'error'?: (string);
  /**
   * Allows the two ends to connect to each other directly. Only the leader sends it, with or before the first data.
   */
  'grant'?: (_tallship_v1_BypassGrantInput);
  /**
   * A signal about the direct connection, which one end of the tunnel sends to the other.
   */
  'bypass'?: (_tallship_v1_BypassSignalInput);
  /**
   * Asks the leader for a BypassGrant. Only the client's first frame sets it.
   */
  'wantsBypass'?: (boolean);
  /**
   * With `error`: the fault with which a node's step has failed, if it has a kind.
   */
  'fault'?: (_tallship_v1_FaultInput);
}

export interface TunnelFrame {
  /**
   * Where the tunnel leads. Only the client's first frame sets it.
   */
  'target'?: (_tallship_v1_TunnelTarget);
  'data': (Buffer);
  /**
   * Half-close: this side has finished sending.
   */
  'end': (boolean);
  /**
   * If set, the tunnel has failed, and this message says why.
   */
  'error': (string);
  /**
   * Allows the two ends to connect to each other directly. Only the leader sends it, with or before the first data.
   */
  'grant'?: (_tallship_v1_BypassGrant);
  /**
   * A signal about the direct connection, which one end of the tunnel sends to the other.
   */
  'bypass'?: (_tallship_v1_BypassSignal);
  /**
   * Asks the leader for a BypassGrant. Only the client's first frame sets it.
   */
  'wantsBypass'?: (boolean);
  /**
   * With `error`: the fault with which a node's step has failed, if it has a kind.
   */
  'fault'?: (_tallship_v1_Fault);
}
