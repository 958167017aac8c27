// @ts-nocheck
// Original file: telemetry.proto

import type { FlowPeerInput as _tallship_v1_FlowPeerInput, FlowPeer as _tallship_v1_FlowPeer } from '../../tallship/v1/FlowPeer.ts';
import type { Long } from '@grpc/proto-loader';

export interface DnsFailureInput {
  'source'?: (_tallship_v1_FlowPeerInput);
  'name'?: (string);
  /**
   * The response code, such as `NXDOMAIN` or `SERVFAIL`.
   */
  'code'?: (string);
  'count'?: (number | string | Long);
}

export interface DnsFailure {
  'source': (_tallship_v1_FlowPeer);
  'name': (string);
  /**
   * The response code, such as `NXDOMAIN` or `SERVFAIL`.
   */
  'code': (string);
  'count': (number);
}
