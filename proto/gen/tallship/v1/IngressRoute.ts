// @ts-nocheck
// Original file: ingress-state.proto


export interface IngressRouteInput {
  /**
   * In lower case; may start with `*.`.
   */
  'host'?: (string);
  /**
   * Empty, or whole segments without a trailing slash.
   */
  'path'?: (string);
}

export interface IngressRoute {
  /**
   * In lower case; may start with `*.`.
   */
  'host': (string);
  /**
   * Empty, or whole segments without a trailing slash.
   */
  'path': (string);
}
