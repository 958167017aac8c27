// @ts-nocheck
// Original file: encryption.proto


export interface RotateKeysResponseInput {
}

export interface RotateKeysResponse {
}
