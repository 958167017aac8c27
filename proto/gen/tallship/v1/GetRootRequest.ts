// @ts-nocheck
// Original file: ca.proto


export interface GetRootRequestInput {
}

export interface GetRootRequest {
}
