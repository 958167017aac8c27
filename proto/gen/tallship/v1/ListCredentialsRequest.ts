// @ts-nocheck
// Original file: control.proto


export interface ListCredentialsRequestInput {
}

export interface ListCredentialsRequest {
}
