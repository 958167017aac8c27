// @ts-nocheck
// Original file: floating-ip.proto


export interface ListFloatingIpsRequestInput {
}

export interface ListFloatingIpsRequest {
}
