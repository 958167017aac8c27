// @ts-nocheck
// Original file: deployments.proto

import type { LifecycleActionInput as _tallship_v1_LifecycleActionInput, LifecycleAction as _tallship_v1_LifecycleAction } from '../../tallship/v1/LifecycleAction.ts';

/**
 * Changes which services run, but no spec.
 */
export interface LifecycleRequestInput {
  'action'?: (_tallship_v1_LifecycleActionInput);
  /**
   * Empty: all services of the stack.
   */
  'services'?: (string)[];
  /**
   * Acts on the named services only.
   */
  'noDependencies'?: (boolean);
}

/**
 * Changes which services run, but no spec.
 */
export interface LifecycleRequest {
  'action': (_tallship_v1_LifecycleAction);
  /**
   * Empty: all services of the stack.
   */
  'services': (string)[];
  /**
   * Acts on the named services only.
   */
  'noDependencies': (boolean);
}
