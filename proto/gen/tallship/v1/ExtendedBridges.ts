// @ts-nocheck
// Original file: dispatcher.proto


/**
 * The overlays that extend the hosts' bridge networks of the same name.
 */
export interface ExtendedBridgesInput {
  'names'?: (string)[];
}

/**
 * The overlays that extend the hosts' bridge networks of the same name.
 */
export interface ExtendedBridges {
  'names': (string)[];
}
