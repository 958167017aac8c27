// @ts-nocheck
// Original file: rehearsal.proto


export interface PlanDeploymentResponseInput {
  'warnings'?: (string)[];
}

export interface PlanDeploymentResponse {
  'warnings': (string)[];
}
