// @ts-nocheck
// Original file: control.proto

import type { Long } from '@grpc/proto-loader';

export interface CreateCredentialRequestInput {
  'name'?: (string);
  'role'?: (string);
  'lifetimeMs'?: (number | string | Long);
  /**
   * PEM.
   */
  'certificate'?: (string);
}

export interface CreateCredentialRequest {
  'name': (string);
  'role': (string);
  'lifetimeMs': (number);
  /**
   * PEM.
   */
  'certificate': (string);
}
