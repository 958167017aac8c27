// @ts-nocheck
// Original file: stacks.proto


/**
 * The variables that a deploy took from a service's env file, or from the stored variables that replaced the file.
 */
export interface DeployedEnvFileInput {
  /**
   * The file's path, relative to the project directory.
   */
  'path'?: (string);
  /**
   * Empty for an optional file that was missing.
   */
  'names'?: (string)[];
}

/**
 * The variables that a deploy took from a service's env file, or from the stored variables that replaced the file.
 */
export interface DeployedEnvFile {
  /**
   * The file's path, relative to the project directory.
   */
  'path': (string);
  /**
   * Empty for an optional file that was missing.
   */
  'names': (string)[];
}
