// @ts-nocheck
// Original file: backups.proto


export interface GetBackupsRequestInput {
}

export interface GetBackupsRequest {
}
