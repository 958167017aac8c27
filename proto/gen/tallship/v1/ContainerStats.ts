// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface ContainerStatsInput {
  'name'?: (string);
  /**
   * Empty for a container outside any service.
   */
  'taskId'?: (string);
  'service'?: (string);
  'cpuCores'?: (number | string);
  /**
   * Without inactive page cache, as in `docker stats`.
   */
  'memoryBytes'?: (number | string | Long);
  /**
   * 0 for no limit.
   */
  'memoryLimitBytes'?: (number | string | Long);
}

export interface ContainerStats {
  'name': (string);
  /**
   * Empty for a container outside any service.
   */
  'taskId': (string);
  'service': (string);
  'cpuCores': (number);
  /**
   * Without inactive page cache, as in `docker stats`.
   */
  'memoryBytes': (number);
  /**
   * 0 for no limit.
   */
  'memoryLimitBytes': (number);
}
