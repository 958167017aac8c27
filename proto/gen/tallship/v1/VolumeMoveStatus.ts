// @ts-nocheck
// Original file: volumes.proto


export interface VolumeMoveStatusInput {
  'id'?: (string);
  /**
   * Everything that moves together.
   */
  'sources'?: (string)[];
  'services'?: (string)[];
  /**
   * Hostnames.
   */
  'from'?: (string);
  'to'?: (string);
  /**
   * `copying`, `stopped`, `done` or `failed`.
   */
  'phase'?: (string);
  'error'?: (string);
  /**
   * Both nodes have cleaned up, or are down.
   */
  'settled'?: (boolean);
  /**
   * Those of `sources` that move as snapshots, and of which the source node keeps no stale copy.
   */
  'replicated'?: (string)[];
  /**
   * As in PromotionStatus.
   */
  'descriptions'?: ({[key: string]: string});
  'setAside'?: (string)[];
}

export interface VolumeMoveStatus {
  'id': (string);
  /**
   * Everything that moves together.
   */
  'sources': (string)[];
  'services': (string)[];
  /**
   * Hostnames.
   */
  'from': (string);
  'to': (string);
  /**
   * `copying`, `stopped`, `done` or `failed`.
   */
  'phase': (string);
  'error': (string);
  /**
   * Both nodes have cleaned up, or are down.
   */
  'settled': (boolean);
  /**
   * Those of `sources` that move as snapshots, and of which the source node keeps no stale copy.
   */
  'replicated': (string)[];
  /**
   * As in PromotionStatus.
   */
  'descriptions': ({[key: string]: string});
  'setAside': (string)[];
}
