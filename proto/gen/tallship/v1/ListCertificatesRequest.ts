// @ts-nocheck
// Original file: certificates.proto


export interface ListCertificatesRequestInput {
}

export interface ListCertificatesRequest {
}
