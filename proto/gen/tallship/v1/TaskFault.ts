// @ts-nocheck
// Original file: proxy-status.proto

import type { RouteFaultKindInput as _tallship_v1_RouteFaultKindInput, RouteFaultKind as _tallship_v1_RouteFaultKind } from '../../tallship/v1/RouteFaultKind.ts';

/**
 * A task that is ready, but does not serve some routes.
 */
export interface TaskFaultInput {
  'taskId'?: (string);
  /**
   * The routes that the task does not serve, each as `HOST[/PATH]`.
   */
  'routes'?: (string)[];
  'reason'?: (string);
  /**
   * True if the proxy cannot connect to the task, which may be a fault of the proxy's own node.
   */
  'isUnreachable'?: (boolean);
  /**
   * How many requests of visitors show the fault, up to five. Zero if the task is unreachable.
   */
  'failedRequests'?: (number);
  /**
   * The kind of fault that `reason` describes.
   */
  'kind'?: (_tallship_v1_RouteFaultKindInput);
  /**
   * True if the task has answered the probe with HTTP 500 for much longer than earlier tasks of its service needed to start.
   */
  'isOverdue'?: (boolean);
}

/**
 * A task that is ready, but does not serve some routes.
 */
export interface TaskFault {
  'taskId': (string);
  /**
   * The routes that the task does not serve, each as `HOST[/PATH]`.
   */
  'routes': (string)[];
  'reason': (string);
  /**
   * True if the proxy cannot connect to the task, which may be a fault of the proxy's own node.
   */
  'isUnreachable': (boolean);
  /**
   * How many requests of visitors show the fault, up to five. Zero if the task is unreachable.
   */
  'failedRequests': (number);
  /**
   * The kind of fault that `reason` describes.
   */
  'kind'?: (_tallship_v1_RouteFaultKind);
  /**
   * True if the task has answered the probe with HTTP 500 for much longer than earlier tasks of its service needed to start.
   */
  'isOverdue'?: (boolean);
}
