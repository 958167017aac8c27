// @ts-nocheck
// Original file: deployments.proto


export interface RouteNamesInput {
  /**
   * The routes, each as `HOST[/PATH]`.
   */
  'names'?: (string)[];
  /**
   * Those of `names` that worked only in part; see `TaskFindings.flaws`.
   */
  'flawed'?: (string)[];
  /**
   * The routes that a task answered with a page; see `ProbeAnswers.good_routes`.
   */
  'answered'?: (string)[];
  /**
   * The routes that may have had requests from visitors, which the proxies count by service.
   */
  'visited'?: (string)[];
}

export interface RouteNames {
  /**
   * The routes, each as `HOST[/PATH]`.
   */
  'names': (string)[];
  /**
   * Those of `names` that worked only in part; see `TaskFindings.flaws`.
   */
  'flawed': (string)[];
  /**
   * The routes that a task answered with a page; see `ProbeAnswers.good_routes`.
   */
  'answered': (string)[];
  /**
   * The routes that may have had requests from visitors, which the proxies count by service.
   */
  'visited': (string)[];
}
