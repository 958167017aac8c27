// @ts-nocheck
// Original file: deployments.proto

import type { FaultInput as _tallship_v1_FaultInput, Fault as _tallship_v1_Fault } from '../../tallship/v1/Fault.ts';
import type { WayBackInput as _tallship_v1_WayBackInput, WayBack as _tallship_v1_WayBack } from '../../tallship/v1/WayBack.ts';

/**
 * The latest failure of a deployment. The failure of a rollback replaces that of the deploy before it.
 */
export interface DeploymentOutcomeInput {
  'fault'?: (_tallship_v1_FaultInput);
  /**
   * See `DeploymentError.code`.
   */
  'code'?: (string);
  /**
   * The name of the service that the fault is about, if any.
   */
  'service'?: (string);
  /**
   * The task whose log explains the fault, if any.
   */
  'taskId'?: (string);
  'wayBack'?: (_tallship_v1_WayBackInput);
}

/**
 * The latest failure of a deployment. The failure of a rollback replaces that of the deploy before it.
 */
export interface DeploymentOutcome {
  'fault': (_tallship_v1_Fault);
  /**
   * See `DeploymentError.code`.
   */
  'code': (string);
  /**
   * The name of the service that the fault is about, if any.
   */
  'service': (string);
  /**
   * The task whose log explains the fault, if any.
   */
  'taskId': (string);
  'wayBack': (_tallship_v1_WayBack);
}
