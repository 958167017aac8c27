// @ts-nocheck
// Original file: raft.proto

import type { Long } from '@grpc/proto-loader';

export interface RaftHistoryRequestInput {
  /**
   * The caller's Raft ID.
   */
  'raftId'?: (number | string | Long);
}

export interface RaftHistoryRequest {
  /**
   * The caller's Raft ID.
   */
  'raftId': (number);
}
