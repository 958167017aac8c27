// @ts-nocheck
// Original file: restores.proto


export interface DumpMountInput {
  /**
   * As in RestoreItem.
   */
  'source'?: (string);
  /**
   * Of the mounted directory, below the source.
   */
  'subpath'?: (string);
  'target'?: (string);
}

export interface DumpMount {
  /**
   * As in RestoreItem.
   */
  'source': (string);
  /**
   * Of the mounted directory, below the source.
   */
  'subpath': (string);
  'target': (string);
}
