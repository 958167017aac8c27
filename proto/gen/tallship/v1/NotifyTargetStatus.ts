// @ts-nocheck
// Original file: notifications.proto

import type { Long } from '@grpc/proto-loader';

export interface NotifyTargetStatusInput {
  'name'?: (string);
  'type'?: (string);
  /**
   * The host and port of the target's URL. Empty for a read-only credential.
   */
  'host'?: (string);
  'intervalMs'?: (number);
  'queued'?: (number);
  'dropped'?: (number);
  'deliveredAtMs'?: (number | string | Long);
  'error'?: (string);
  /**
   * Whether the target is told of risks as well as problems.
   */
  'risks'?: (boolean);
}

export interface NotifyTargetStatus {
  'name': (string);
  'type': (string);
  /**
   * The host and port of the target's URL. Empty for a read-only credential.
   */
  'host': (string);
  'intervalMs': (number);
  'queued': (number);
  'dropped': (number);
  'deliveredAtMs': (number);
  'error': (string);
  /**
   * Whether the target is told of risks as well as problems.
   */
  'risks'?: (boolean);
}
