// @ts-nocheck
// Original file: notifications.proto


/**
 * The checks of `tsctl doctor` that a host does not pass.
 */
export interface FailedChecksInput {
  /**
   * The names of the checks, such as `mtu`.
   */
  'names'?: (string)[];
}

/**
 * The checks of `tsctl doctor` that a host does not pass.
 */
export interface FailedChecks {
  /**
   * The names of the checks, such as `mtu`.
   */
  'names': (string)[];
}
