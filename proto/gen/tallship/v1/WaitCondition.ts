// @ts-nocheck
// Original file: deployments.proto

import type { WaitGoalInput as _tallship_v1_WaitGoalInput, WaitGoal as _tallship_v1_WaitGoal } from '../../tallship/v1/WaitGoal.ts';

export interface WaitConditionInput {
  /**
   * Of a service, or of a network with UNTIL_NETWORK_REMOVED.
   */
  'name'?: (string);
  'until'?: (_tallship_v1_WaitGoalInput);
  /**
   * Its failure is only a warning.
   */
  'optional'?: (boolean);
  /**
   * The deployment has not changed the service, so it is shown but not waited for.
   */
  'unchanged'?: (boolean);
  /**
   * Set for the goals from UNTIL_PORTS_RELEASED on, because an object that is being removed has given up its name.
   */
  'id'?: (string);
}

export interface WaitCondition {
  /**
   * Of a service, or of a network with UNTIL_NETWORK_REMOVED.
   */
  'name': (string);
  'until': (_tallship_v1_WaitGoal);
  /**
   * Its failure is only a warning.
   */
  'optional': (boolean);
  /**
   * The deployment has not changed the service, so it is shown but not waited for.
   */
  'unchanged': (boolean);
  /**
   * Set for the goals from UNTIL_PORTS_RELEASED on, because an object that is being removed has given up its name.
   */
  'id': (string);
}
