// @ts-nocheck
// Original file: objects.proto


export interface AwaitedRoutesInput {
  /**
   * Each is `HOST[/PATH]`.
   */
  'names'?: (string)[];
}

export interface AwaitedRoutes {
  /**
   * Each is `HOST[/PATH]`.
   */
  'names': (string)[];
}
