// @ts-nocheck
// Original file: ingress.proto


export interface RouteVerdictInput {
  /**
   * One of the values of `RouteStatus.health`.
   */
  'health'?: (string);
  /**
   * Why the route is not healthy.
   */
  'error'?: (string);
}

export interface RouteVerdict {
  /**
   * One of the values of `RouteStatus.health`.
   */
  'health': (string);
  /**
   * Why the route is not healthy.
   */
  'error': (string);
}
