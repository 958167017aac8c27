// @ts-nocheck
// Original file: telemetry.proto

import type { RequestCountsInput as _tallship_v1_RequestCountsInput, RequestCounts as _tallship_v1_RequestCounts } from '../../tallship/v1/RequestCounts.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The requests to one service that a proxy completed during the report's interval.
 */
export interface RequestStatsInput {
  'serviceId'?: (string);
  'service'?: (string);
  /**
   * The number of responses in each status class, from 1xx to 5xx.
   */
  'responses'?: (number | string | Long)[];
  /**
   * A histogram of the time until the headers of the tasks' responses arrived. The buckets are defined in
   * proto/model/routes/request-stats.ts.
   */
  'latencies'?: (number | string | Long)[];
  /**
   * The request counts of each task, by task ID. An agent before 0.4.0 reports them only while `IngressService.canary` is set.
   */
  'tasks'?: ({[key: string]: _tallship_v1_RequestCountsInput});
  /**
   * The number of requests whose response was not complete at the end of the interval, without WebSockets and event streams.
   */
  'open'?: (number | string | Long);
  /**
   * The sum of `RequestCounts.opened` over all tasks.
   */
  'opened'?: (number | string | Long);
  /**
   * The sum of `RequestCounts.abandoned` over all tasks.
   */
  'abandoned'?: (number | string | Long);
  /**
   * The requests with the unanswered ones, each counted once. It is absent if `responses` says the same. Read it with `countRequests`.
   */
  'total'?: (_tallship_v1_RequestCountsInput);
}

/**
 * The requests to one service that a proxy completed during the report's interval.
 */
export interface RequestStats {
  'serviceId': (string);
  'service': (string);
  /**
   * The number of responses in each status class, from 1xx to 5xx.
   */
  'responses': (number)[];
  /**
   * A histogram of the time until the headers of the tasks' responses arrived. The buckets are defined in
   * proto/model/routes/request-stats.ts.
   */
  'latencies': (number)[];
  /**
   * The request counts of each task, by task ID. An agent before 0.4.0 reports them only while `IngressService.canary` is set.
   */
  'tasks': ({[key: string]: _tallship_v1_RequestCounts});
  /**
   * The number of requests whose response was not complete at the end of the interval, without WebSockets and event streams.
   */
  'open'?: (number);
  /**
   * The sum of `RequestCounts.opened` over all tasks.
   */
  'opened'?: (number);
  /**
   * The sum of `RequestCounts.abandoned` over all tasks.
   */
  'abandoned'?: (number);
  /**
   * The requests with the unanswered ones, each counted once. It is absent if `responses` says the same. Read it with `countRequests`.
   */
  'total'?: (_tallship_v1_RequestCounts);
}
