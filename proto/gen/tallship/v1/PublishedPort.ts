// @ts-nocheck
// Original file: specs.proto

import type { ProtocolInput as _tallship_v1_ProtocolInput, Protocol as _tallship_v1_Protocol } from '../../tallship/v1/Protocol.ts';
import type { PublishModeInput as _tallship_v1_PublishModeInput, PublishMode as _tallship_v1_PublishMode } from '../../tallship/v1/PublishMode.ts';

export interface PublishedPortInput {
  'protocol'?: (_tallship_v1_ProtocolInput);
  'targetPort'?: (number);
  /**
   * The port on the nodes. If it is 0, the allocator picks a port from 30000-32767 and stores it in Service.ports.
   */
  'publishedPort'?: (number);
  'mode'?: (_tallship_v1_PublishModeInput);
  'name'?: (string);
  /**
   * The node address to listen on, such as 127.0.0.1; all addresses when empty.
   */
  'hostIp'?: (string);
  /**
   * The number of consecutive ports, on the nodes and in the container; absent for one. Only the store writes this field. Every other
   * message lists single ports, which the codec joins into ranges.
   */
  'count'?: (number);
}

export interface PublishedPort {
  'protocol': (_tallship_v1_Protocol);
  'targetPort': (number);
  /**
   * The port on the nodes. If it is 0, the allocator picks a port from 30000-32767 and stores it in Service.ports.
   */
  'publishedPort': (number);
  'mode': (_tallship_v1_PublishMode);
  'name': (string);
  /**
   * The node address to listen on, such as 127.0.0.1; all addresses when empty.
   */
  'hostIp': (string);
  /**
   * The number of consecutive ports, on the nodes and in the container; absent for one. Only the store writes this field. Every other
   * message lists single ports, which the codec joins into ranges.
   */
  'count'?: (number);
}
