// @ts-nocheck
// Original file: specs.proto


/**
 * How a file or directory of a Compose project reaches the node that runs the task.
 */
export interface ProjectSourceInput {
  /**
   * `<stack>/<path relative to the project directory>`: identifies the source across checkouts of the project.
   */
  'key'?: (string);
  /**
   * Digest of the content manifest of the files; empty when none were sent.
   */
  'digest'?: (string);
  /**
   * The node on which the mount's source is the project's own path; empty when deployed from outside the cluster.
   */
  'nodeId'?: (string);
  /**
   * Set when the mount holds data that pins its tasks: the source itself, or an ancestor that is also mounted.
   */
  'dataRoot'?: (string);
  /**
   * The files only initialize a missing or empty source. Later local edits are not sent.
   */
  'seedOnly'?: (boolean);
  /**
   * Data roots that the user gave up for this location. Without them, a change of location is refused.
   */
  'replaces'?: (string)[];
}

/**
 * How a file or directory of a Compose project reaches the node that runs the task.
 */
export interface ProjectSource {
  /**
   * `<stack>/<path relative to the project directory>`: identifies the source across checkouts of the project.
   */
  'key': (string);
  /**
   * Digest of the content manifest of the files; empty when none were sent.
   */
  'digest': (string);
  /**
   * The node on which the mount's source is the project's own path; empty when deployed from outside the cluster.
   */
  'nodeId': (string);
  /**
   * Set when the mount holds data that pins its tasks: the source itself, or an ancestor that is also mounted.
   */
  'dataRoot': (string);
  /**
   * The files only initialize a missing or empty source. Later local edits are not sent.
   */
  'seedOnly': (boolean);
  /**
   * Data roots that the user gave up for this location. Without them, a change of location is refused.
   */
  'replaces': (string)[];
}
