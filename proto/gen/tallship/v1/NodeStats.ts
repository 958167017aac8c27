// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface NodeStatsInput {
  /**
   * Average number of busy CPUs during the interval.
   */
  'cpuCores'?: (number | string);
  'cpuCount'?: (number);
  /**
   * Total minus available memory.
   */
  'memoryBytes'?: (number | string | Long);
  'memoryTotalBytes'?: (number | string | Long);
}

export interface NodeStats {
  /**
   * Average number of busy CPUs during the interval.
   */
  'cpuCores': (number);
  'cpuCount': (number);
  /**
   * Total minus available memory.
   */
  'memoryBytes': (number);
  'memoryTotalBytes': (number);
}
