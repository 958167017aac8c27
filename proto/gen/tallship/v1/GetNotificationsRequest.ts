// @ts-nocheck
// Original file: notifications.proto


export interface GetNotificationsRequestInput {
}

export interface GetNotificationsRequest {
}
