// @ts-nocheck
// Original file: floating-ip.proto


export interface RemoveFloatingIpResponseInput {
}

export interface RemoveFloatingIpResponse {
}
