// @ts-nocheck
// Original file: ingress.proto

import type { CertificateStatusInput as _tallship_v1_CertificateStatusInput, CertificateStatus as _tallship_v1_CertificateStatus } from '../../tallship/v1/CertificateStatus.ts';
import type { RouteFaultKindInput as _tallship_v1_RouteFaultKindInput, RouteFaultKind as _tallship_v1_RouteFaultKind } from '../../tallship/v1/RouteFaultKind.ts';
import type { RouteVerdictInput as _tallship_v1_RouteVerdictInput, RouteVerdict as _tallship_v1_RouteVerdict } from '../../tallship/v1/RouteVerdict.ts';

export interface RouteStatusInput {
  'host'?: (string);
  'path'?: (string);
  'serviceId'?: (string);
  'service'?: (string);
  'stack'?: (string);
  'port'?: (number);
  /**
   * The route's HTTPS mode: `redirect`, `optional` or `off`.
   */
  'https'?: (string);
  'sticky'?: (boolean);
  'accessLog'?: (boolean);
  'stripPrefix'?: (boolean);
  /**
   * The route's health: `healthy`, `degraded` (some tasks or ingress nodes fail), `down`, `maintenance`, or `inactive` (the route is not
   * served).
   */
  'health'?: (string);
  'readyTasks'?: (number);
  'desiredTasks'?: (number);
  /**
   * Why the route is not healthy.
   */
  'error'?: (string);
  /**
   * The status of the host's certificate. Absent if the route has no HTTPS.
   */
  'certificate'?: (_tallship_v1_CertificateStatusInput);
  /**
   * The route's options as text for display, such as `password` or `redirect to example.org`.
   */
  'options'?: (string)[];
  /**
   * True if only the service's old version has the route, which is then served until the new release is accepted.
   */
  'retained'?: (boolean);
  /**
   * True while a proxy has not finished probing a new task of the route.
   */
  'probing'?: (boolean);
  /**
   * The kind of fault that `error` describes. It is absent for `ROUTE_FAULT_OTHER`.
   */
  'errorKind'?: (_tallship_v1_RouteFaultKindInput);
  /**
   * What tables show. `health` and `error` describe only the proxies and the tasks, and this adds the problems of `tsctl status`.
   */
  'verdict'?: (_tallship_v1_RouteVerdictInput);
}

export interface RouteStatus {
  'host': (string);
  'path': (string);
  'serviceId': (string);
  'service': (string);
  'stack': (string);
  'port': (number);
  /**
   * The route's HTTPS mode: `redirect`, `optional` or `off`.
   */
  'https': (string);
  'sticky': (boolean);
  'accessLog': (boolean);
  'stripPrefix': (boolean);
  /**
   * The route's health: `healthy`, `degraded` (some tasks or ingress nodes fail), `down`, `maintenance`, or `inactive` (the route is not
   * served).
   */
  'health': (string);
  'readyTasks': (number);
  'desiredTasks': (number);
  /**
   * Why the route is not healthy.
   */
  'error': (string);
  /**
   * The status of the host's certificate. Absent if the route has no HTTPS.
   */
  'certificate'?: (_tallship_v1_CertificateStatus);
  /**
   * The route's options as text for display, such as `password` or `redirect to example.org`.
   */
  'options': (string)[];
  /**
   * True if only the service's old version has the route, which is then served until the new release is accepted.
   */
  'retained'?: (boolean);
  /**
   * True while a proxy has not finished probing a new task of the route.
   */
  'probing'?: (boolean);
  /**
   * The kind of fault that `error` describes. It is absent for `ROUTE_FAULT_OTHER`.
   */
  'errorKind'?: (_tallship_v1_RouteFaultKind);
  /**
   * What tables show. `health` and `error` describe only the proxies and the tasks, and this adds the problems of `tsctl status`.
   */
  'verdict'?: (_tallship_v1_RouteVerdict);
}
