// @ts-nocheck
// Original file: control.proto

import type { CredentialScopeInput as _tallship_v1_CredentialScopeInput, CredentialScope as _tallship_v1_CredentialScope } from '../../tallship/v1/CredentialScope.ts';

export interface UpdateCredentialRequestInput {
  'name'?: (string);
  'add'?: (_tallship_v1_CredentialScopeInput);
  /**
   * The entries to remove. One that the credential lacks is ignored, so that a request can be repeated.
   */
  'remove'?: (_tallship_v1_CredentialScopeInput);
}

export interface UpdateCredentialRequest {
  'name': (string);
  'add': (_tallship_v1_CredentialScope);
  /**
   * The entries to remove. One that the credential lacks is ignored, so that a request can be repeated.
   */
  'remove': (_tallship_v1_CredentialScope);
}
