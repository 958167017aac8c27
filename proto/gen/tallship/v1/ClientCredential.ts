// @ts-nocheck
// Original file: ca.proto

import type { CredentialScopeInput as _tallship_v1_CredentialScopeInput, CredentialScope as _tallship_v1_CredentialScope } from '../../tallship/v1/CredentialScope.ts';
import type { Long } from '@grpc/proto-loader';

export interface ClientCredentialInput {
  'name'?: (string);
  /**
   * `admin`, `deployer` or `read-only`.
   */
  'role'?: (string);
  /**
   * SHA-256 of the DER certificate, in hexadecimal.
   */
  'fingerprint'?: (string);
  'createdAtMs'?: (number | string | Long);
  'expiresAtMs'?: (number | string | Long);
  'createdBy'?: (string);
  /**
   * Absent: the role applies to the whole cluster.
   */
  'scope'?: (_tallship_v1_CredentialScopeInput);
}

export interface ClientCredential {
  'name': (string);
  /**
   * `admin`, `deployer` or `read-only`.
   */
  'role': (string);
  /**
   * SHA-256 of the DER certificate, in hexadecimal.
   */
  'fingerprint': (string);
  'createdAtMs': (number);
  'expiresAtMs': (number);
  'createdBy': (string);
  /**
   * Absent: the role applies to the whole cluster.
   */
  'scope'?: (_tallship_v1_CredentialScope);
}
