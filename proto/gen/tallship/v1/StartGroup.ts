// @ts-nocheck
// Original file: deployments.proto

import type { WaitConditionInput as _tallship_v1_WaitConditionInput, WaitCondition as _tallship_v1_WaitCondition } from '../../tallship/v1/WaitCondition.ts';

/**
 * Services that are written in one transaction, once their dependencies are met.
 */
export interface StartGroupInput {
  'services'?: (string)[];
  'dependencies'?: (_tallship_v1_WaitConditionInput)[];
}

/**
 * Services that are written in one transaction, once their dependencies are met.
 */
export interface StartGroup {
  'services': (string)[];
  'dependencies': (_tallship_v1_WaitCondition)[];
}
