// @ts-nocheck
// Original file: canary.proto

import type { Long } from '@grpc/proto-loader';

export interface RequestCountsInput {
  'requests'?: (number | string | Long);
  /**
   * The number of requests that got a 5xx status or no response.
   */
  'errors'?: (number | string | Long);
  /**
   * The number of requests that got a 4xx status. It is absent if there were none, or if they were not counted.
   */
  'rejected'?: (number | string | Long);
  /**
   * The part of `rejected` whose kind of request the proxy has seen the service answer with a status below 400. It is counted only for
   * single tasks, and is absent if there were none.
   */
  'rejectedKnown'?: (number | string | Long);
  /**
   * By how much the number of open requests has changed; see `RequestStats.open`. It is absent if it is 0.
   */
  'opened'?: (number | string | Long);
  /**
   * The number of requests that ended because the client gave up waiting. It is absent if there were none.
   */
  'abandoned'?: (number | string | Long);
  /**
   * The part of `errors` that waited for a response in vain; see proto/model/routes/unanswered.ts. It is absent if there were none.
   */
  'unanswered'?: (number | string | Long);
}

export interface RequestCounts {
  'requests': (number);
  /**
   * The number of requests that got a 5xx status or no response.
   */
  'errors': (number);
  /**
   * The number of requests that got a 4xx status. It is absent if there were none, or if they were not counted.
   */
  'rejected'?: (number);
  /**
   * The part of `rejected` whose kind of request the proxy has seen the service answer with a status below 400. It is counted only for
   * single tasks, and is absent if there were none.
   */
  'rejectedKnown'?: (number);
  /**
   * By how much the number of open requests has changed; see `RequestStats.open`. It is absent if it is 0.
   */
  'opened'?: (number);
  /**
   * The number of requests that ended because the client gave up waiting. It is absent if there were none.
   */
  'abandoned'?: (number);
  /**
   * The part of `errors` that waited for a response in vain; see proto/model/routes/unanswered.ts. It is absent if there were none.
   */
  'unanswered'?: (number);
}
