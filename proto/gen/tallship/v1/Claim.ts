// @ts-nocheck
// Original file: volumes.proto


/**
 * Ties one slot of a replicated service or job to a copy.
 */
export interface ClaimInput {
  /**
   * The name of the service. The name is used so that the claim applies again after `stack rm` and a new deploy.
   */
  'service'?: (string);
  'slot'?: (number);
  /**
   * The node of the claimed copy. It is empty once the copy is gone; the claim remains, to keep the order of slots.
   */
  'nodeId'?: (string);
  /**
   * The slot's `Task.default_hostname`, if it stems from a container's ID and so cannot be derived again.
   */
  'hostname'?: (string);
  /**
   * The image that the service was last deployed with, if it has a digest.
   */
  'image'?: (string);
  /**
   * The stack of the service, or empty if it has none.
   */
  'stack'?: (string);
  /**
   * True if the service holds `image` because it was imported. Its Compose file does not say so, and its spec ends with the service.
   */
  'isHeldByImport'?: (boolean);
}

/**
 * Ties one slot of a replicated service or job to a copy.
 */
export interface Claim {
  /**
   * The name of the service. The name is used so that the claim applies again after `stack rm` and a new deploy.
   */
  'service': (string);
  'slot': (number);
  /**
   * The node of the claimed copy. It is empty once the copy is gone; the claim remains, to keep the order of slots.
   */
  'nodeId': (string);
  /**
   * The slot's `Task.default_hostname`, if it stems from a container's ID and so cannot be derived again.
   */
  'hostname'?: (string);
  /**
   * The image that the service was last deployed with, if it has a digest.
   */
  'image'?: (string);
  /**
   * The stack of the service, or empty if it has none.
   */
  'stack'?: (string);
  /**
   * True if the service holds `image` because it was imported. Its Compose file does not say so, and its spec ends with the service.
   */
  'isHeldByImport'?: (boolean);
}
