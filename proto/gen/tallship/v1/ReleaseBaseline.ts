// @ts-nocheck
// Original file: canary.proto

import type { RequestCountsInput as _tallship_v1_RequestCountsInput, RequestCounts as _tallship_v1_RequestCounts } from '../../tallship/v1/RequestCounts.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * How a service's routes worked before an update. Each route is `HOST[/PATH]`.
 */
export interface ReleaseBaselineInput {
  /**
   * The routes that a task served without a fault or a flaw; see `TaskFindings`.
   */
  'workingRoutes'?: (string)[];
  /**
   * The routes that a task answered with a page; see `ProbeAnswers.good_routes`.
   */
  'answeredRoutes'?: (string)[];
  /**
   * The visitors' requests to the last accepted release.
   */
  'requests'?: (_tallship_v1_RequestCountsInput);
  /**
   * The first Service.spec_version after the last accepted release. That release's tasks have a lower one.
   */
  'specVersion'?: (number | string | Long);
  /**
   * The time in which the service would receive as many requests as `requests` counts, at its rate when the update began.
   */
  'periodMs'?: (number | string | Long);
  /**
   * The most requests that the release had open at once; see `RequestStats.open`.
   */
  'openRequests'?: (number | string | Long);
  /**
   * The release's `RequestStats.latencies`.
   */
  'latencies'?: (number | string | Long)[];
  /**
   * The visitors' last requests, if the release was down when the update began. The new tasks' errors are then compared with these.
   */
  'outage'?: (_tallship_v1_RequestCountsInput);
}

/**
 * How a service's routes worked before an update. Each route is `HOST[/PATH]`.
 */
export interface ReleaseBaseline {
  /**
   * The routes that a task served without a fault or a flaw; see `TaskFindings`.
   */
  'workingRoutes': (string)[];
  /**
   * The routes that a task answered with a page; see `ProbeAnswers.good_routes`.
   */
  'answeredRoutes': (string)[];
  /**
   * The visitors' requests to the last accepted release.
   */
  'requests': (_tallship_v1_RequestCounts);
  /**
   * The first Service.spec_version after the last accepted release. That release's tasks have a lower one.
   */
  'specVersion': (number);
  /**
   * The time in which the service would receive as many requests as `requests` counts, at its rate when the update began.
   */
  'periodMs'?: (number);
  /**
   * The most requests that the release had open at once; see `RequestStats.open`.
   */
  'openRequests'?: (number);
  /**
   * The release's `RequestStats.latencies`.
   */
  'latencies': (number)[];
  /**
   * The visitors' last requests, if the release was down when the update began. The new tasks' errors are then compared with these.
   */
  'outage'?: (_tallship_v1_RequestCounts);
}
