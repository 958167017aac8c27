// @ts-nocheck
// Original file: raft.proto

import type { Long } from '@grpc/proto-loader';

export interface RaftPositionInput {
  'index'?: (number | string | Long);
  /**
   * The entry's term, or 0 if the entry was compacted.
   */
  'logTerm'?: (number | string | Long);
}

export interface RaftPosition {
  'index': (number);
  /**
   * The entry's term, or 0 if the entry was compacted.
   */
  'logTerm': (number);
}
