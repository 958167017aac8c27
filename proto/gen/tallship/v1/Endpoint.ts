// @ts-nocheck
// Original file: objects.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The source of truth for the data plane: which address is on which node. Written by the allocator only.
 */
export interface EndpointInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'networkId'?: (string);
  'taskId'?: (string);
  'serviceId'?: (string);
  /**
   * Without prefix length; empty where the network lacks the family.
   */
  'ipv4'?: (string);
  'ipv6'?: (string);
  'mac'?: (string);
  'nodeId'?: (string);
  /**
   * Names besides the task's and the service's own.
   */
  'aliases'?: (string)[];
  /**
   * The task is over: the addresses stay in quarantine until every node has acknowledged a network version after this one.
   */
  'released'?: (boolean);
  /**
   * For containers outside of services on attachable networks: the container's name.
   */
  'containerName'?: (string);
}

/**
 * The source of truth for the data plane: which address is on which node. Written by the allocator only.
 */
export interface Endpoint {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'networkId': (string);
  'taskId': (string);
  'serviceId': (string);
  /**
   * Without prefix length; empty where the network lacks the family.
   */
  'ipv4': (string);
  'ipv6': (string);
  'mac': (string);
  'nodeId': (string);
  /**
   * Names besides the task's and the service's own.
   */
  'aliases': (string)[];
  /**
   * The task is over: the addresses stay in quarantine until every node has acknowledged a network version after this one.
   */
  'released': (boolean);
  /**
   * For containers outside of services on attachable networks: the container's name.
   */
  'containerName': (string);
}
