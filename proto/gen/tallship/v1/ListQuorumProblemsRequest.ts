// @ts-nocheck
// Original file: quorum.proto


export interface ListQuorumProblemsRequestInput {
}

export interface ListQuorumProblemsRequest {
}
