// @ts-nocheck
// Original file: quorum.proto


export interface GetLeaderlessPeriodRequestInput {
}

export interface GetLeaderlessPeriodRequest {
}
