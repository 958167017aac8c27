// @ts-nocheck
// Original file: dispatcher.proto


/**
 * Changes to the content that a node holds. The first report of a session lists all of it.
 */
export interface ContentReportInput {
  'added'?: (string)[];
  'removed'?: (string)[];
  /**
   * Error messages by digest, for content that the node was told to hold.
   */
  'failed'?: ({[key: string]: string});
}

/**
 * Changes to the content that a node holds. The first report of a session lists all of it.
 */
export interface ContentReport {
  'added': (string)[];
  'removed': (string)[];
  /**
   * Error messages by digest, for content that the node was told to hold.
   */
  'failed': ({[key: string]: string});
}
