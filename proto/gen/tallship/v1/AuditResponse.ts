// @ts-nocheck
// Original file: audit.proto


export interface AuditResponseInput {
}

export interface AuditResponse {
}
