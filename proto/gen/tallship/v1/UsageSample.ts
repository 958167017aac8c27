// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface UsageSampleInput {
  /**
   * The start of the sample's step.
   */
  'atMs'?: (number | string | Long);
  /**
   * How much of the step the reports cover. The averages are taken over this time.
   */
  'measuredMs'?: (number);
  'cpuCores'?: (number | string);
  'memoryBytes'?: (number | string | Long);
  /**
   * The number of requests to a service's domains, and of those with a 5xx status or no answer. A report that spans several steps is
   * divided among them, so these are not always whole numbers.
   */
  'requests'?: (number | string);
  'errors'?: (number | string);
  /**
   * The estimated latency quantiles. They are absent if no task answered a request.
   */
  'latencyP50Ms'?: (number | string);
  'latencyP95Ms'?: (number | string);
}

export interface UsageSample {
  /**
   * The start of the sample's step.
   */
  'atMs': (number);
  /**
   * How much of the step the reports cover. The averages are taken over this time.
   */
  'measuredMs': (number);
  'cpuCores': (number);
  'memoryBytes': (number);
  /**
   * The number of requests to a service's domains, and of those with a 5xx status or no answer. A report that spans several steps is
   * divided among them, so these are not always whole numbers.
   */
  'requests': (number);
  'errors': (number);
  /**
   * The estimated latency quantiles. They are absent if no task answered a request.
   */
  'latencyP50Ms'?: (number);
  'latencyP95Ms'?: (number);
}
