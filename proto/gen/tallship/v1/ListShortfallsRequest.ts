// @ts-nocheck
// Original file: protection.proto


export interface ListShortfallsRequestInput {
}

export interface ListShortfallsRequest {
}
