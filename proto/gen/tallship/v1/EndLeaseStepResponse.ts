// @ts-nocheck
// Original file: node-steps.proto


export interface EndLeaseStepResponseInput {
}

export interface EndLeaseStepResponse {
}
