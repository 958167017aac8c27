// @ts-nocheck
// Original file: operations.proto


export interface ListOperationsRequestInput {
}

export interface ListOperationsRequest {
}
