// @ts-nocheck
// Original file: node-steps.proto

import type { ContainerSpecInput as _tallship_v1_ContainerSpecInput, ContainerSpec as _tallship_v1_ContainerSpec } from '../../tallship/v1/ContainerSpec.ts';

/**
 * Makes a node fetch the images and project files that it would need to run these containers.
 */
export interface PrefetchStepRequestInput {
  'containers'?: (_tallship_v1_ContainerSpecInput)[];
}

/**
 * Makes a node fetch the images and project files that it would need to run these containers.
 */
export interface PrefetchStepRequest {
  'containers': (_tallship_v1_ContainerSpec)[];
}
