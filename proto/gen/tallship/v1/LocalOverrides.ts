// @ts-nocheck
// Original file: deployments.proto


export interface LocalOverridesInput {
  /**
   * The stored variables that the client's shell or env files replace or omit.
   */
  'names'?: (string)[];
}

export interface LocalOverrides {
  /**
   * The stored variables that the client's shell or env files replace or omit.
   */
  'names': (string)[];
}
