// @ts-nocheck
// Original file: specs.proto


/**
 * A command run inside a task's container.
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
}

/**
 * A command run inside a task's container.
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
}
