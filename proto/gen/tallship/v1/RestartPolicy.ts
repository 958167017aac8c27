// @ts-nocheck
// Original file: specs.proto

import type { RestartConditionInput as _tallship_v1_RestartConditionInput, RestartCondition as _tallship_v1_RestartCondition } from '../../tallship/v1/RestartCondition.ts';

export interface RestartPolicyInput {
  'condition'?: (_tallship_v1_RestartConditionInput);
  /**
   * 5000 when absent, as Swarm's users expect.
   */
  'delayMs'?: (number);
  /**
   * Maximum restarts of a slot within `window_ms`; 0, or 1000 and more: unlimited.
   */
  'maxAttempts'?: (number);
  /**
   * 0: unbounded.
   */
  'windowMs'?: (number);
}

export interface RestartPolicy {
  'condition': (_tallship_v1_RestartCondition);
  /**
   * 5000 when absent, as Swarm's users expect.
   */
  'delayMs'?: (number);
  /**
   * Maximum restarts of a slot within `window_ms`; 0, or 1000 and more: unlimited.
   */
  'maxAttempts': (number);
  /**
   * 0: unbounded.
   */
  'windowMs': (number);
}
