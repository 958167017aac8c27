// @ts-nocheck
// Original file: deployments.proto


/**
 * As in the JSON output of `tsctl stack deploy`.
 */
export interface StackChangeInput {
  'kind'?: (string);
  'name'?: (string);
  'action'?: (string);
  'differences'?: (string)[];
}

/**
 * As in the JSON output of `tsctl stack deploy`.
 */
export interface StackChange {
  'kind': (string);
  'name': (string);
  'action': (string);
  'differences': (string)[];
}
