// @ts-nocheck
// Original file: specs.proto


/**
 * A command run at a point in a task's lifecycle.
 */
export interface HookInput {
  'command'?: (string)[];
  'user'?: (string);
  'privileged'?: (boolean);
  'workingDir'?: (string);
  /**
   * `NAME=value`.
   */
  'env'?: (string)[];
  /**
   * Only for `pre_start`. Empty: the service's image.
   */
  'image'?: (string);
}

/**
 * A command run at a point in a task's lifecycle.
 */
export interface Hook {
  'command': (string)[];
  'user': (string);
  'privileged': (boolean);
  'workingDir': (string);
  /**
   * `NAME=value`.
   */
  'env': (string)[];
  /**
   * Only for `pre_start`. Empty: the service's image.
   */
  'image': (string);
}
