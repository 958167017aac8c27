// @ts-nocheck
// Original file: volumes.proto


export interface VolumeCopyRequestInput {
  'source'?: (string);
  /**
   * Hostname or id.
   */
  'node'?: (string);
  /**
   * The user has confirmed that no container uses the copy of a node that is down, although its host answers.
   */
  'tasksAreStopped'?: (boolean);
}

export interface VolumeCopyRequest {
  'source': (string);
  /**
   * Hostname or id.
   */
  'node': (string);
  /**
   * The user has confirmed that no container uses the copy of a node that is down, although its host answers.
   */
  'tasksAreStopped'?: (boolean);
}
