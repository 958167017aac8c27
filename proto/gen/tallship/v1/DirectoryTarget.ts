// @ts-nocheck
// Original file: backups.proto


export interface DirectoryTargetInput {
  'path'?: (string);
  /**
   * The node that has the directory and serves it to the others. Empty if all nodes share it. A request may give a hostname.
   */
  'nodeId'?: (string);
}

export interface DirectoryTarget {
  'path': (string);
  /**
   * The node that has the directory and serves it to the others. Empty if all nodes share it. A request may give a hostname.
   */
  'nodeId': (string);
}
