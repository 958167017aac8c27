// @ts-nocheck
// Original file: control.proto

import type { ClientCredentialInput as _tallship_v1_ClientCredentialInput, ClientCredential as _tallship_v1_ClientCredential } from '../../tallship/v1/ClientCredential.ts';

export interface CredentialListInput {
  'credentials'?: (_tallship_v1_ClientCredentialInput)[];
}

export interface CredentialList {
  'credentials': (_tallship_v1_ClientCredential)[];
}
