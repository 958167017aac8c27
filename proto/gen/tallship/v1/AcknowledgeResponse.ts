// @ts-nocheck
// Original file: notifications.proto


export interface AcknowledgeResponseInput {
}

export interface AcknowledgeResponse {
}
