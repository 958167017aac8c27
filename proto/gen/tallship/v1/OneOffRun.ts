// @ts-nocheck
// Original file: stacks.proto

import type { Long } from '@grpc/proto-loader';

export interface OneOffRunInput {
  'revision'?: (number);
  /**
   * The service from which the command's container was made.
   */
  'service'?: (string);
  'atMs'?: (number | string | Long);
}

export interface OneOffRun {
  'revision': (number);
  /**
   * The service from which the command's container was made.
   */
  'service': (string);
  'atMs': (number);
}
