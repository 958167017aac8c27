// @ts-nocheck
// Original file: certificates.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Stored. Its ID is the URL of its directory.
 */
export interface AcmeAccountInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'key'?: (string);
}

/**
 * Stored. Its ID is the URL of its directory.
 */
export interface AcmeAccount {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'key': (string);
}
