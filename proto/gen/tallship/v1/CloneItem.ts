// @ts-nocheck
// Original file: node-steps.proto


export interface CloneItemInput {
  'original'?: (string);
  /**
   * A volume, or a path among the stack's project files.
   */
  'source'?: (string);
  /**
   * Of a new volume.
   */
  'labels'?: ({[key: string]: string});
  'isAnonymous'?: (boolean);
  /**
   * Those that use the original.
   */
  'services'?: (string)[];
  /**
   * The paths in the original that deploys write project files to.
   */
  'projectPaths'?: (string)[];
}

export interface CloneItem {
  'original': (string);
  /**
   * A volume, or a path among the stack's project files.
   */
  'source': (string);
  /**
   * Of a new volume.
   */
  'labels': ({[key: string]: string});
  'isAnonymous': (boolean);
  /**
   * Those that use the original.
   */
  'services': (string)[];
  /**
   * The paths in the original that deploys write project files to.
   */
  'projectPaths': (string)[];
}
