// @ts-nocheck
// Original file: stacks.proto


/**
 * Where the services' environment variables of one name get their values from.
 */
export interface EnvironmentSourceInput {
  'name'?: (string);
  /**
   * The variables that were substituted in the values, directly or through an env file. Empty if the values are literal.
   */
  'variables'?: (string)[];
}

/**
 * Where the services' environment variables of one name get their values from.
 */
export interface EnvironmentSource {
  'name': (string);
  /**
   * The variables that were substituted in the values, directly or through an env file. Empty if the values are literal.
   */
  'variables': (string)[];
}
