// @ts-nocheck
// Original file: faults.proto


/**
 * A `tsctl` command that repairs a fault or shows its cause. It is never stored, because the right advice changes.
 */
export interface RemedyInput {
  /**
   * The command's name, such as `service logs`. `proto/model/health/remedy.ts` declares the kinds.
   */
  'kind'?: (string);
  'args'?: (string)[];
  /**
   * The hostname for `--node`, if the command acts on one node's own containers, images or volumes.
   */
  'node'?: (string);
  /**
   * Whether the command gives up writes or deletes data.
   */
  'losesData'?: (boolean);
}

/**
 * A `tsctl` command that repairs a fault or shows its cause. It is never stored, because the right advice changes.
 */
export interface Remedy {
  /**
   * The command's name, such as `service logs`. `proto/model/health/remedy.ts` declares the kinds.
   */
  'kind': (string);
  'args': (string)[];
  /**
   * The hostname for `--node`, if the command acts on one node's own containers, images or volumes.
   */
  'node'?: (string);
  /**
   * Whether the command gives up writes or deletes data.
   */
  'losesData': (boolean);
}
