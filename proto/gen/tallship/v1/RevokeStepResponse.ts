// @ts-nocheck
// Original file: node-steps.proto


export interface RevokeStepResponseInput {
}

export interface RevokeStepResponse {
}
