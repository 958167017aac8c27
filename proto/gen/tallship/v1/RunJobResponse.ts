// @ts-nocheck
// Original file: jobs.proto

import type { Long } from '@grpc/proto-loader';

export interface RunJobResponseInput {
  /**
   * The Task.spec_version of the run's tasks.
   */
  'specVersion'?: (number | string | Long);
}

export interface RunJobResponse {
  /**
   * The Task.spec_version of the run's tasks.
   */
  'specVersion': (number);
}
