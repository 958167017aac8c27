// @ts-nocheck
// Original file: node-steps.proto

import type { Long } from '@grpc/proto-loader';

export interface CheckpointStepResponseInput {
  /**
   * By the name of each copy that is not made: the reason.
   */
  'obstacles'?: ({[key: string]: string});
  /**
   * The result of `keep`: how long after the start of the step the first copy was captured. A time would depend on the node's clock.
   */
  'capturedAfterMs'?: (number | string | Long);
  /**
   * The names in `obstacles` that are left out only because they cost more than a copy may unless it is required.
   */
  'tooCostly'?: (string)[];
}

export interface CheckpointStepResponse {
  /**
   * By the name of each copy that is not made: the reason.
   */
  'obstacles': ({[key: string]: string});
  /**
   * The result of `keep`: how long after the start of the step the first copy was captured. A time would depend on the node's clock.
   */
  'capturedAfterMs': (number);
  /**
   * The names in `obstacles` that are left out only because they cost more than a copy may unless it is required.
   */
  'tooCostly': (string)[];
}
