// @ts-nocheck
// Original file: jobs.proto

import type { Long } from '@grpc/proto-loader';

export interface RunJobRequestInput {
  /**
   * The ID of the job's service.
   */
  'id'?: (string);
  /**
   * The Service.spec_version that the caller has read. If a run has started since, no other is started, so the call can be retried.
   */
  'specVersion'?: (number | string | Long);
  /**
   * If true, a run that is in progress is ended first. Otherwise such a run makes the call fail.
   */
  'restart'?: (boolean);
}

export interface RunJobRequest {
  /**
   * The ID of the job's service.
   */
  'id': (string);
  /**
   * The Service.spec_version that the caller has read. If a run has started since, no other is started, so the call can be retried.
   */
  'specVersion': (number);
  /**
   * If true, a run that is in progress is ended first. Otherwise such a run makes the call fail.
   */
  'restart': (boolean);
}
