// @ts-nocheck
// Original file: ca.proto

import type { Long } from '@grpc/proto-loader';

export interface ClientCredentialInput {
  'name'?: (string);
  /**
   * `admin` or `read-only`.
   */
  'role'?: (string);
  /**
   * SHA-256 of the DER certificate, in hexadecimal.
   */
  'fingerprint'?: (string);
  'createdAtMs'?: (number | string | Long);
  'expiresAtMs'?: (number | string | Long);
  'createdBy'?: (string);
}

export interface ClientCredential {
  'name': (string);
  /**
   * `admin` or `read-only`.
   */
  'role': (string);
  /**
   * SHA-256 of the DER certificate, in hexadecimal.
   */
  'fingerprint': (string);
  'createdAtMs': (number);
  'expiresAtMs': (number);
  'createdBy': (string);
}
