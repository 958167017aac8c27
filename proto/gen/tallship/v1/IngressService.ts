// @ts-nocheck
// Original file: ingress-state.proto

import type { IngressRouteInput as _tallship_v1_IngressRouteInput, IngressRoute as _tallship_v1_IngressRoute } from '../../tallship/v1/IngressRoute.ts';

/**
 * A service with a domain. No two have the same route.
 */
export interface IngressServiceInput {
  'id'?: (string);
  'name'?: (string);
  'routes'?: (_tallship_v1_IngressRouteInput)[];
  /**
   * Whether the routes are served over HTTPS, and whether HTTP requests are then redirected.
   */
  'https'?: (boolean);
  'redirect'?: (boolean);
  'sticky'?: (boolean);
  'accessLog'?: (boolean);
  'stripPrefix'?: (boolean);
  /**
   * Empty outside of a stack.
   */
  'stack'?: (string);
  /**
   * One of its tasks is a canary.
   */
  'canary'?: (boolean);
}

/**
 * A service with a domain. No two have the same route.
 */
export interface IngressService {
  'id': (string);
  'name': (string);
  'routes': (_tallship_v1_IngressRoute)[];
  /**
   * Whether the routes are served over HTTPS, and whether HTTP requests are then redirected.
   */
  'https': (boolean);
  'redirect': (boolean);
  'sticky': (boolean);
  'accessLog': (boolean);
  'stripPrefix': (boolean);
  /**
   * Empty outside of a stack.
   */
  'stack': (string);
  /**
   * One of its tasks is a canary.
   */
  'canary': (boolean);
}
