// @ts-nocheck
// Original file: objects.proto


export interface ReloadStatusInput {
  /**
   * The last TaskReload.sequence that the agent acted on.
   */
  'sequence'?: (number);
  'error'?: (string);
}

export interface ReloadStatus {
  /**
   * The last TaskReload.sequence that the agent acted on.
   */
  'sequence': (number);
  'error': (string);
}
