// @ts-nocheck
// Original file: telemetry.proto

import type { UsageSampleInput as _tallship_v1_UsageSampleInput, UsageSample as _tallship_v1_UsageSample } from '../../tallship/v1/UsageSample.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The usage of one service, task or node over time.
 */
export interface UsageSeriesInput {
  /**
   * The service's name, the task's ID or the node's ID.
   */
  'key'?: (string);
  /**
   * The service's name, the task's container name or the node's hostname.
   */
  'name'?: (string);
  /**
   * The service of a task.
   */
  'service'?: (string);
  /**
   * The hostname of a task's node.
   */
  'hostname'?: (string);
  /**
   * The length of a sample. It is chosen so that the range has at most about 300 samples.
   */
  'stepMs'?: (number);
  /**
   * The samples, oldest first, from the first in which the subject was measured. A step that no report covers has no sample.
   */
  'samples'?: (_tallship_v1_UsageSampleInput)[];
  /**
   * All samples as one.
   */
  'total'?: (_tallship_v1_UsageSampleInput);
  /**
   * The latest memory limit, or 0 if there is none. For a node, it is the total memory. It is not set for a service.
   */
  'memoryLimitBytes'?: (number | string | Long);
  /**
   * A node's number of CPUs.
   */
  'cpuCount'?: (number);
}

/**
 * The usage of one service, task or node over time.
 */
export interface UsageSeries {
  /**
   * The service's name, the task's ID or the node's ID.
   */
  'key': (string);
  /**
   * The service's name, the task's container name or the node's hostname.
   */
  'name': (string);
  /**
   * The service of a task.
   */
  'service': (string);
  /**
   * The hostname of a task's node.
   */
  'hostname': (string);
  /**
   * The length of a sample. It is chosen so that the range has at most about 300 samples.
   */
  'stepMs': (number);
  /**
   * The samples, oldest first, from the first in which the subject was measured. A step that no report covers has no sample.
   */
  'samples': (_tallship_v1_UsageSample)[];
  /**
   * All samples as one.
   */
  'total': (_tallship_v1_UsageSample);
  /**
   * The latest memory limit, or 0 if there is none. For a node, it is the total memory. It is not set for a service.
   */
  'memoryLimitBytes': (number);
  /**
   * A node's number of CPUs.
   */
  'cpuCount': (number);
}
