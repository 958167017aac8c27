// @ts-nocheck
// Original file: node-steps.proto


export interface CloneStepResponseInput {
}

export interface CloneStepResponse {
}
