// @ts-nocheck
// Original file: certificates.proto


export interface RemoveCertificateResponseInput {
}

export interface RemoveCertificateResponse {
}
