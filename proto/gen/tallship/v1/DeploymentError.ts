// @ts-nocheck
// Original file: deployments.proto


export interface DeploymentErrorInput {
  /**
   * A key of `errorCodes` in proto/rpc/error.ts.
   */
  'code'?: (string);
  'message'?: (string);
  /**
   * The task whose log explains it, if any.
   */
  'taskId'?: (string);
  'serviceName'?: (string);
}

export interface DeploymentError {
  /**
   * A key of `errorCodes` in proto/rpc/error.ts.
   */
  'code': (string);
  'message': (string);
  /**
   * The task whose log explains it, if any.
   */
  'taskId': (string);
  'serviceName': (string);
}
