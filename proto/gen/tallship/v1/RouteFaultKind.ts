// @ts-nocheck
// Original file: proxy-status.proto

/**
 * The faults of a route that have a remedy of their own.
 */
export const RouteFaultKind = {
  ROUTE_FAULT_OTHER: 'ROUTE_FAULT_OTHER',
  /**
   * The service's domain labels do not match what the task serves, as with a wrong port or protocol.
   */
  ROUTE_FAULT_LABELS: 'ROUTE_FAULT_LABELS',
  /**
   * The task refuses connections to the route's port.
   */
  ROUTE_FAULT_REFUSED: 'ROUTE_FAULT_REFUSED',
  /**
   * The task accepts connections, but does not answer requests.
   */
  ROUTE_FAULT_STALLED: 'ROUTE_FAULT_STALLED',
  /**
   * An attempt to connect to the task gets no answer.
   */
  ROUTE_FAULT_TIMEOUT: 'ROUTE_FAULT_TIMEOUT',
} as const;

/**
 * The faults of a route that have a remedy of their own.
 */
export type RouteFaultKindInput =
  | 'ROUTE_FAULT_OTHER'
  | 0
  /**
   * The service's domain labels do not match what the task serves, as with a wrong port or protocol.
   */
  | 'ROUTE_FAULT_LABELS'
  | 1
  /**
   * The task refuses connections to the route's port.
   */
  | 'ROUTE_FAULT_REFUSED'
  | 2
  /**
   * The task accepts connections, but does not answer requests.
   */
  | 'ROUTE_FAULT_STALLED'
  | 3
  /**
   * An attempt to connect to the task gets no answer.
   */
  | 'ROUTE_FAULT_TIMEOUT'
  | 4

/**
 * The faults of a route that have a remedy of their own.
 */
export type RouteFaultKind = typeof RouteFaultKind[keyof typeof RouteFaultKind]
