// @ts-nocheck
// Original file: encryption.proto


export interface UseDataKeyResponseInput {
}

export interface UseDataKeyResponse {
}
