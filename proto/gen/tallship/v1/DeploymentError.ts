// @ts-nocheck
// Original file: deployments.proto

import type { FaultInput as _tallship_v1_FaultInput, Fault as _tallship_v1_Fault } from '../../tallship/v1/Fault.ts';

export interface DeploymentErrorInput {
  /**
   * The error code, which is a key of `errorCodes` in proto/rpc/error.ts.
   */
  'code'?: (string);
  'message'?: (string);
  /**
   * The task whose log explains the error, if any.
   */
  'taskId'?: (string);
  'serviceName'?: (string);
  /**
   * What `message` describes. Read it with `deploymentFaultOf`.
   */
  'fault'?: (_tallship_v1_FaultInput);
}

export interface DeploymentError {
  /**
   * The error code, which is a key of `errorCodes` in proto/rpc/error.ts.
   */
  'code': (string);
  'message': (string);
  /**
   * The task whose log explains the error, if any.
   */
  'taskId': (string);
  'serviceName': (string);
  /**
   * What `message` describes. Read it with `deploymentFaultOf`.
   */
  'fault'?: (_tallship_v1_Fault);
}
