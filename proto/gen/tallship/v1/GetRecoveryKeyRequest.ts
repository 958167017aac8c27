// @ts-nocheck
// Original file: backups.proto


export interface GetRecoveryKeyRequestInput {
}

export interface GetRecoveryKeyRequest {
}
