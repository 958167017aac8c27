// @ts-nocheck
// Original file: notifications.proto


export interface SetNotifyTargetResponseInput {
}

export interface SetNotifyTargetResponse {
}
