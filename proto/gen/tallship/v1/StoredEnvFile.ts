// @ts-nocheck
// Original file: stacks.proto


/**
 * The stored variables that replace one env file in a checkout that lacks it.
 */
export interface StoredEnvFileInput {
  /**
   * The file's path, relative to the project directory.
   */
  'path'?: (string);
  'variables'?: ({[key: string]: string});
}

/**
 * The stored variables that replace one env file in a checkout that lacks it.
 */
export interface StoredEnvFile {
  /**
   * The file's path, relative to the project directory.
   */
  'path': (string);
  'variables': ({[key: string]: string});
}
