// @ts-nocheck
// Original file: volumes.proto


export interface ListVolumesRequestInput {
}

export interface ListVolumesRequest {
}
