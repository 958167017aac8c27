// @ts-nocheck
// Original file: deployments.proto

import type { Long } from '@grpc/proto-loader';

export interface DeploymentOptionsInput {
  /**
   * For each wait. 0: ten minutes.
   */
  'timeoutMs'?: (number | string | Long);
  'rollbackOnFailure'?: (boolean);
  /**
   * Prunes and records the revision before the services are healthy.
   */
  'detach'?: (boolean);
  /**
   * For the history.
   */
  'message'?: (string);
  /**
   * Starts the services again whose tasks have exited for good, as `docker compose up` does.
   */
  'rerunsExited'?: (boolean);
}

export interface DeploymentOptions {
  /**
   * For each wait. 0: ten minutes.
   */
  'timeoutMs': (number);
  'rollbackOnFailure': (boolean);
  /**
   * Prunes and records the revision before the services are healthy.
   */
  'detach': (boolean);
  /**
   * For the history.
   */
  'message': (string);
  /**
   * Starts the services again whose tasks have exited for good, as `docker compose up` does.
   */
  'rerunsExited': (boolean);
}
