// @ts-nocheck
// Original file: deployments.proto

import type { WaitConditionInput as _tallship_v1_WaitConditionInput, WaitCondition as _tallship_v1_WaitCondition } from '../../tallship/v1/WaitCondition.ts';

export interface ServiceDependencyInput {
  'service'?: (string);
  'on'?: (_tallship_v1_WaitConditionInput);
  /**
   * The service restarts with its dependency.
   */
  'restart'?: (boolean);
}

export interface ServiceDependency {
  'service': (string);
  'on': (_tallship_v1_WaitCondition);
  /**
   * The service restarts with its dependency.
   */
  'restart': (boolean);
}
