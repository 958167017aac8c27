// @ts-nocheck
// Original file: deployments.proto


export interface RouteNamesInput {
  /**
   * Each is `HOST[/PATH]`.
   */
  'names'?: (string)[];
  /**
   * Those of `names` that worked only in part; see `TaskFindings.flaws`.
   */
  'flawed'?: (string)[];
}

export interface RouteNames {
  /**
   * Each is `HOST[/PATH]`.
   */
  'names': (string)[];
  /**
   * Those of `names` that worked only in part; see `TaskFindings.flaws`.
   */
  'flawed': (string)[];
}
