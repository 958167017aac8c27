// @ts-nocheck
// Original file: dispatcher.proto

import type { ShutdownStepInput as _tallship_v1_ShutdownStepInput, ShutdownStep as _tallship_v1_ShutdownStep } from '../../tallship/v1/ShutdownStep.ts';

export interface ShutdownRequestInput {
  'step'?: (_tallship_v1_ShutdownStepInput);
}

export interface ShutdownRequest {
  'step': (_tallship_v1_ShutdownStep);
}
