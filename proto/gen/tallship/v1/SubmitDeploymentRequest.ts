// @ts-nocheck
// Original file: deployments.proto

import type { DeploymentOptionsInput as _tallship_v1_DeploymentOptionsInput, DeploymentOptions as _tallship_v1_DeploymentOptions } from '../../tallship/v1/DeploymentOptions.ts';
import type { DesiredStackInput as _tallship_v1_DesiredStackInput, DesiredStack as _tallship_v1_DesiredStack } from '../../tallship/v1/DesiredStack.ts';
import type { LifecycleRequestInput as _tallship_v1_LifecycleRequestInput, LifecycleRequest as _tallship_v1_LifecycleRequest } from '../../tallship/v1/LifecycleRequest.ts';
import type { RemovalRequestInput as _tallship_v1_RemovalRequestInput, RemovalRequest as _tallship_v1_RemovalRequest } from '../../tallship/v1/RemovalRequest.ts';

export interface SubmitDeploymentRequestInput {
  'stack'?: (string);
  /**
   * An ID that the client chooses. Repeating a request with the same ID returns the deployment that it started.
   */
  'requestId'?: (string);
  'options'?: (_tallship_v1_DeploymentOptionsInput);
  /**
   * The stack to deploy. Exactly one of `desired`, `rollback_to`, `lifecycle` and `removal` is set.
   */
  'desired'?: (_tallship_v1_DesiredStackInput);
  /**
   * The revision to roll back to. 0 selects the last earlier revision that worked.
   */
  'rollbackTo'?: (number);
  'lifecycle'?: (_tallship_v1_LifecycleRequestInput);
  'removal'?: (_tallship_v1_RemovalRequestInput);
  /**
   * With `rollback_to`: restores the revision's checkpoint too.
   */
  'withData'?: (boolean);
  /**
   * With `with_data`: the only volumes and directories to restore. The checkpoint need not be whole then.
   */
  'onlySources'?: (string)[];
}

export interface SubmitDeploymentRequest {
  'stack': (string);
  /**
   * An ID that the client chooses. Repeating a request with the same ID returns the deployment that it started.
   */
  'requestId': (string);
  'options': (_tallship_v1_DeploymentOptions);
  /**
   * The stack to deploy. Exactly one of `desired`, `rollback_to`, `lifecycle` and `removal` is set.
   */
  'desired'?: (_tallship_v1_DesiredStack);
  /**
   * The revision to roll back to. 0 selects the last earlier revision that worked.
   */
  'rollbackTo'?: (number);
  'lifecycle'?: (_tallship_v1_LifecycleRequest);
  'removal'?: (_tallship_v1_RemovalRequest);
  /**
   * With `rollback_to`: restores the revision's checkpoint too.
   */
  'withData'?: (boolean);
  /**
   * With `with_data`: the only volumes and directories to restore. The checkpoint need not be whole then.
   */
  'onlySources': (string)[];
}
