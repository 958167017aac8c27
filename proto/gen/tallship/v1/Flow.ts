// @ts-nocheck
// Original file: telemetry.proto

import type { FlowPeerInput as _tallship_v1_FlowPeerInput, FlowPeer as _tallship_v1_FlowPeer } from '../../tallship/v1/FlowPeer.ts';
import type { FlowDenialInput as _tallship_v1_FlowDenialInput, FlowDenial as _tallship_v1_FlowDenial } from '../../tallship/v1/FlowDenial.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Traffic from one address to one port during the report's interval. The source's node reports it if the source is a container, and
 * otherwise the destination's node does, so flows from all nodes can be added up.
 */
export interface FlowInput {
  'source'?: (_tallship_v1_FlowPeerInput);
  /**
   * The flow's destination. If the connection was load-balanced, this is the task that was chosen.
   */
  'destination'?: (_tallship_v1_FlowPeerInput);
  /**
   * The IP protocol: `tcp`, `udp`, `icmp`, `sctp`, or a protocol number.
   */
  'protocol'?: (string);
  'port'?: (number);
  /**
   * The network's name; empty for traffic that enters or leaves the container networks.
   */
  'network'?: (string);
  /**
   * How the destination was addressed: `vip`, `published` (a published port, including the routing mesh), `multicast`, `broadcast`,
   * `routed` (as the router for another address), or empty for directly.
   */
  'via'?: (string);
  /**
   * New connections, including failed attempts.
   */
  'connections'?: (number | string | Long);
  /**
   * The bytes that the source sent, and in `bytes_received` those that it received, including IP headers.
   */
  'bytesSent'?: (number | string | Long);
  'bytesReceived'?: (number | string | Long);
  /**
   * Attempts rejected with a TCP reset or an ICMP error.
   */
  'refused'?: (number | string | Long);
  /**
   * Attempts without a reply, counted up to one interval after they were made.
   */
  'unanswered'?: (number | string | Long);
  /**
   * Packets sent on established TCP connections in an interval in which nothing came back.
   */
  'stalled'?: (number | string | Long);
  /**
   * The name of an overlay network into which one end, acting as a router, sends the flow's packets from other addresses than its own.
   * That end's node reports the flow.
   */
  'routedNetwork'?: (string);
  /**
   * Marks a record from the node that applied a network policy. Its other counters are 0, because the attempts are also in an ordinary flow.
   */
  'denial'?: (_tallship_v1_FlowDenialInput);
}

/**
 * Traffic from one address to one port during the report's interval. The source's node reports it if the source is a container, and
 * otherwise the destination's node does, so flows from all nodes can be added up.
 */
export interface Flow {
  'source': (_tallship_v1_FlowPeer);
  /**
   * The flow's destination. If the connection was load-balanced, this is the task that was chosen.
   */
  'destination': (_tallship_v1_FlowPeer);
  /**
   * The IP protocol: `tcp`, `udp`, `icmp`, `sctp`, or a protocol number.
   */
  'protocol': (string);
  'port': (number);
  /**
   * The network's name; empty for traffic that enters or leaves the container networks.
   */
  'network': (string);
  /**
   * How the destination was addressed: `vip`, `published` (a published port, including the routing mesh), `multicast`, `broadcast`,
   * `routed` (as the router for another address), or empty for directly.
   */
  'via': (string);
  /**
   * New connections, including failed attempts.
   */
  'connections': (number);
  /**
   * The bytes that the source sent, and in `bytes_received` those that it received, including IP headers.
   */
  'bytesSent': (number);
  'bytesReceived': (number);
  /**
   * Attempts rejected with a TCP reset or an ICMP error.
   */
  'refused': (number);
  /**
   * Attempts without a reply, counted up to one interval after they were made.
   */
  'unanswered': (number);
  /**
   * Packets sent on established TCP connections in an interval in which nothing came back.
   */
  'stalled': (number);
  /**
   * The name of an overlay network into which one end, acting as a router, sends the flow's packets from other addresses than its own.
   * That end's node reports the flow.
   */
  'routedNetwork'?: (string);
  /**
   * Marks a record from the node that applied a network policy. Its other counters are 0, because the attempts are also in an ordinary flow.
   */
  'denial'?: (_tallship_v1_FlowDenial);
}
