// @ts-nocheck
// Original file: telemetry.proto


/**
 * A Compose project that Docker runs on a node, although `stack import` has moved it into a cluster.
 */
export interface DockerCopyInput {
  'stack'?: (string);
  /**
   * The names of the project's containers. The stopped ones are included, because Compose may be about to start them.
   */
  'containers'?: (string)[];
}

/**
 * A Compose project that Docker runs on a node, although `stack import` has moved it into a cluster.
 */
export interface DockerCopy {
  'stack': (string);
  /**
   * The names of the project's containers. The stopped ones are included, because Compose may be about to start them.
   */
  'containers': (string)[];
}
