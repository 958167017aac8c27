// @ts-nocheck
// Original file: previews.proto


export interface ListPreviewsRequestInput {
}

export interface ListPreviewsRequest {
}
