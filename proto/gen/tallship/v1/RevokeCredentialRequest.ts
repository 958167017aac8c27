// @ts-nocheck
// Original file: control.proto


export interface RevokeCredentialRequestInput {
  'name'?: (string);
}

export interface RevokeCredentialRequest {
  'name': (string);
}
