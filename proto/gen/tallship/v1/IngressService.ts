// @ts-nocheck
// Original file: ingress-state.proto

import type { IngressRouteInput as _tallship_v1_IngressRouteInput, IngressRoute as _tallship_v1_IngressRoute } from '../../tallship/v1/IngressRoute.ts';
import type { TaskProtocolInput as _tallship_v1_TaskProtocolInput, TaskProtocol as _tallship_v1_TaskProtocol } from '../../tallship/v1/TaskProtocol.ts';
import type { RouteRulesInput as _tallship_v1_RouteRulesInput, RouteRules as _tallship_v1_RouteRules } from '../../tallship/v1/RouteRules.ts';
import type { StandbyRoutesInput as _tallship_v1_StandbyRoutesInput, StandbyRoutes as _tallship_v1_StandbyRoutes } from '../../tallship/v1/StandbyRoutes.ts';

/**
 * The routes of one service that share their port and options. Each IngressService is one backend of the proxy, and no two have the same
 * route.
 */
export interface IngressServiceInput {
  /**
   * The service's ID. If a service has further groups of routes, their IDs append a dot and a suffix.
   */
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
   * The service's stack, or empty if it is not in a stack.
   */
  'stack'?: (string);
  /**
   * True while the leader compares the service's tasks by their requests: one of them is a canary, or an update is running.
   */
  'canary'?: (boolean);
  /**
   * The protocol in which the proxy sends requests to the tasks. Absent for plain HTTP.
   */
  'protocol'?: (_tallship_v1_TaskProtocolInput);
  /**
   * The container port of these routes. It is set only if they have a port of their own.
   */
  'port'?: (number);
  'rules'?: (_tallship_v1_RouteRulesInput);
  /**
   * Set instead of `routes` while another service or version still serves these routes. The servers are probed, but get no requests.
   */
  'standby'?: (_tallship_v1_StandbyRoutesInput);
  /**
   * A new value asks the proxy to probe the servers again, because a deployment has changed other services of their stack.
   */
  'probeRequestId'?: (string);
}

/**
 * The routes of one service that share their port and options. Each IngressService is one backend of the proxy, and no two have the same
 * route.
 */
export interface IngressService {
  /**
   * The service's ID. If a service has further groups of routes, their IDs append a dot and a suffix.
   */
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
   * The service's stack, or empty if it is not in a stack.
   */
  'stack': (string);
  /**
   * True while the leader compares the service's tasks by their requests: one of them is a canary, or an update is running.
   */
  'canary': (boolean);
  /**
   * The protocol in which the proxy sends requests to the tasks. Absent for plain HTTP.
   */
  'protocol'?: (_tallship_v1_TaskProtocol);
  /**
   * The container port of these routes. It is set only if they have a port of their own.
   */
  'port'?: (number);
  'rules'?: (_tallship_v1_RouteRules);
  /**
   * Set instead of `routes` while another service or version still serves these routes. The servers are probed, but get no requests.
   */
  'standby'?: (_tallship_v1_StandbyRoutes);
  /**
   * A new value asks the proxy to probe the servers again, because a deployment has changed other services of their stack.
   */
  'probeRequestId'?: (string);
}
