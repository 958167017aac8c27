// @ts-nocheck
// Original file: control.proto

import type { KindInput as _tallship_v1_KindInput, Kind as _tallship_v1_Kind } from '../../tallship/v1/Kind.ts';

export interface WatchRequestInput {
  /**
   * Empty: all kinds.
   */
  'kinds'?: (_tallship_v1_KindInput)[];
  'serviceIds'?: (string)[];
  'nodeIds'?: (string)[];
  /**
   * Omits the objects that already exist.
   */
  'changesOnly'?: (boolean);
  /**
   * Also report what happens to replicated volumes. Older managers ignore it.
   */
  'withReplication'?: (boolean);
  /**
   * For a watch that stays open: while changes keep coming, they may wait 50 ms to be sent together.
   */
  'paced'?: (boolean);
}

export interface WatchRequest {
  /**
   * Empty: all kinds.
   */
  'kinds': (_tallship_v1_Kind)[];
  'serviceIds': (string)[];
  'nodeIds': (string)[];
  /**
   * Omits the objects that already exist.
   */
  'changesOnly'?: (boolean);
  /**
   * Also report what happens to replicated volumes. Older managers ignore it.
   */
  'withReplication'?: (boolean);
  /**
   * For a watch that stays open: while changes keep coming, they may wait 50 ms to be sent together.
   */
  'paced'?: (boolean);
}
