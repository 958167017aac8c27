// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

/**
 * One event in the cluster's timeline. It never contains the value of a variable, secret or label.
 */
export interface TimelineEventInput {
  'atMs'?: (number | string | Long);
  /**
   * The event's type: `deploy`, `rollback`, `stack`, `service`, `canary`, `node`, `floating-ip`, `failover`, `move`, `backup`, `restore` or
   * `certificate`.
   */
  'type'?: (string);
  /**
   * The event's outcome: `success`, `warning`, `failure` or `info`.
   */
  'outcome'?: (string);
  'title'?: (string);
  'detail'?: (string);
  /**
   * Who caused the event. Empty if the cluster acted by itself, or if the actor was not stored.
   */
  'actor'?: (string);
  /**
   * The stack that the event concerns. It is absent for an event of the whole cluster, and empty for a service outside any stack.
   */
  'stack'?: (string);
  /**
   * The service's ID, on the first event of each of its updates and rollbacks.
   */
  'updatedServiceId'?: (string);
}

/**
 * One event in the cluster's timeline. It never contains the value of a variable, secret or label.
 */
export interface TimelineEvent {
  'atMs': (number);
  /**
   * The event's type: `deploy`, `rollback`, `stack`, `service`, `canary`, `node`, `floating-ip`, `failover`, `move`, `backup`, `restore` or
   * `certificate`.
   */
  'type': (string);
  /**
   * The event's outcome: `success`, `warning`, `failure` or `info`.
   */
  'outcome': (string);
  'title': (string);
  'detail': (string);
  /**
   * Who caused the event. Empty if the cluster acted by itself, or if the actor was not stored.
   */
  'actor': (string);
  /**
   * The stack that the event concerns. It is absent for an event of the whole cluster, and empty for a service outside any stack.
   */
  'stack'?: (string);
  /**
   * The service's ID, on the first event of each of its updates and rollbacks.
   */
  'updatedServiceId'?: (string);
}
