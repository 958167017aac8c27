// @ts-nocheck
// Original file: telemetry.proto


export interface HostFindingInput {
  /**
   * The name of the check, such as `kernel`.
   */
  'check'?: (string);
  /**
   * The result: `warning`, `error`, or `unchecked` if the check could not run.
   */
  'status'?: (string);
  'detail'?: (string);
}

export interface HostFinding {
  /**
   * The name of the check, such as `kernel`.
   */
  'check': (string);
  /**
   * The result: `warning`, `error`, or `unchecked` if the check could not run.
   */
  'status': (string);
  'detail': (string);
}
