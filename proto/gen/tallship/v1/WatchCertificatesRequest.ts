// @ts-nocheck
// Original file: certificates.proto


export interface WatchCertificatesRequestInput {
}

export interface WatchCertificatesRequest {
}
