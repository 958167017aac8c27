// @ts-nocheck
// Original file: notifications.proto


export interface RemoveNotifyTargetResponseInput {
}

export interface RemoveNotifyTargetResponse {
}
