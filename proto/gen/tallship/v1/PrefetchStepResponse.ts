// @ts-nocheck
// Original file: node-steps.proto


export interface PrefetchStepResponseInput {
}

export interface PrefetchStepResponse {
}
