// @ts-nocheck
// Original file: volumes.proto


export interface VolumeMoveStatusInput {
  'id'?: (string);
  /**
   * All the volumes and directories that move together.
   */
  'sources'?: (string)[];
  'services'?: (string)[];
  /**
   * The hostname of the source node. `to` is that of the target node.
   */
  'from'?: (string);
  'to'?: (string);
  /**
   * The move's phase: `copying`, `stopped`, `done` or `failed`.
   */
  'phase'?: (string);
  'error'?: (string);
  /**
   * True once both nodes have cleaned up, or are down.
   */
  'settled'?: (boolean);
  /**
   * Those of `sources` that move as snapshots, and of which the source node keeps no stale copy.
   */
  'replicated'?: (string)[];
  /**
   * A description for display of each anonymous volume in `sources`. This field and `set_aside` are as in PromotionStatus.
   */
  'descriptions'?: ({[key: string]: string});
  'setAside'?: (string)[];
  /**
   * Names the running job that must end before the move stops the services.
   */
  'jobWait'?: (string);
  /**
   * A warning for each of `sources` whose checkpoints the move leaves on the source node. Empty once the move has ended.
   */
  'checkpointWarnings'?: (string)[];
}

export interface VolumeMoveStatus {
  'id': (string);
  /**
   * All the volumes and directories that move together.
   */
  'sources': (string)[];
  'services': (string)[];
  /**
   * The hostname of the source node. `to` is that of the target node.
   */
  'from': (string);
  'to': (string);
  /**
   * The move's phase: `copying`, `stopped`, `done` or `failed`.
   */
  'phase': (string);
  'error': (string);
  /**
   * True once both nodes have cleaned up, or are down.
   */
  'settled': (boolean);
  /**
   * Those of `sources` that move as snapshots, and of which the source node keeps no stale copy.
   */
  'replicated': (string)[];
  /**
   * A description for display of each anonymous volume in `sources`. This field and `set_aside` are as in PromotionStatus.
   */
  'descriptions': ({[key: string]: string});
  'setAside': (string)[];
  /**
   * Names the running job that must end before the move stops the services.
   */
  'jobWait'?: (string);
  /**
   * A warning for each of `sources` whose checkpoints the move leaves on the source node. Empty once the move has ended.
   */
  'checkpointWarnings': (string)[];
}
