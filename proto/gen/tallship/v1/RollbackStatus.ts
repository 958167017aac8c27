// @ts-nocheck
// Original file: deployments.proto

import type { DeploymentErrorInput as _tallship_v1_DeploymentErrorInput, DeploymentError as _tallship_v1_DeploymentError } from '../../tallship/v1/DeploymentError.ts';

export interface RollbackStatusInput {
  'revision'?: (number);
  /**
   * The specs have been restored.
   */
  'restored'?: (boolean);
  /**
   * What that changed, as text.
   */
  'plan'?: (string)[];
  'error'?: (_tallship_v1_DeploymentErrorInput);
}

export interface RollbackStatus {
  'revision': (number);
  /**
   * The specs have been restored.
   */
  'restored': (boolean);
  /**
   * What that changed, as text.
   */
  'plan': (string)[];
  'error'?: (_tallship_v1_DeploymentError);
}
