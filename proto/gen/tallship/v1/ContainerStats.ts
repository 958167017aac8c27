// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface ContainerStatsInput {
  'name'?: (string);
  /**
   * The ID of the container's task. Empty for a standalone container.
   */
  'taskId'?: (string);
  'service'?: (string);
  'cpuCores'?: (number | string);
  /**
   * The memory in use, without the inactive page cache, as in `docker stats`. In a merged report, a container that ran for a part of the
   * interval counts with that part. It is 0 if the node cannot measure it, for lack of the memory cgroup controller.
   */
  'memoryBytes'?: (number | string | Long);
  /**
   * The container's memory limit, or 0 if it has none.
   */
  'memoryLimitBytes'?: (number | string | Long);
}

export interface ContainerStats {
  'name': (string);
  /**
   * The ID of the container's task. Empty for a standalone container.
   */
  'taskId': (string);
  'service': (string);
  'cpuCores': (number);
  /**
   * The memory in use, without the inactive page cache, as in `docker stats`. In a merged report, a container that ran for a part of the
   * interval counts with that part. It is 0 if the node cannot measure it, for lack of the memory cgroup controller.
   */
  'memoryBytes': (number);
  /**
   * The container's memory limit, or 0 if it has none.
   */
  'memoryLimitBytes': (number);
}
