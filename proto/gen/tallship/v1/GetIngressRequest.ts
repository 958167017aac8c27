// @ts-nocheck
// Original file: ingress.proto


export interface GetIngressRequestInput {
}

export interface GetIngressRequest {
}
