// @ts-nocheck
// Original file: checkpoints.proto


export interface DeleteCheckpointsRequestInput {
  'stack'?: (string);
  /**
   * Empty for all revisions.
   */
  'revisions'?: (number)[];
  'dryRun'?: (boolean);
}

export interface DeleteCheckpointsRequest {
  'stack': (string);
  /**
   * Empty for all revisions.
   */
  'revisions': (number)[];
  'dryRun': (boolean);
}
