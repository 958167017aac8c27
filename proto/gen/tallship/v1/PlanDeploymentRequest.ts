// @ts-nocheck
// Original file: rehearsal.proto

import type { DesiredStackInput as _tallship_v1_DesiredStackInput, DesiredStack as _tallship_v1_DesiredStack } from '../../tallship/v1/DesiredStack.ts';

export interface PlanDeploymentRequestInput {
  'stack'?: (string);
  'desired'?: (_tallship_v1_DesiredStackInput);
}

export interface PlanDeploymentRequest {
  'stack': (string);
  'desired': (_tallship_v1_DesiredStack);
}
