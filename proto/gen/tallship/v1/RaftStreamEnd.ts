// @ts-nocheck
// Original file: raft.proto

import type { Long } from '@grpc/proto-loader';

export interface RaftStreamEndInput {
  /**
   * Empty on success.
   */
  'reason'?: (string);
  /**
   * Snapshots only: the number of bytes already received. The sender resumes at this offset.
   */
  'offset'?: (number | string | Long);
}

export interface RaftStreamEnd {
  /**
   * Empty on success.
   */
  'reason': (string);
  /**
   * Snapshots only: the number of bytes already received. The sender resumes at this offset.
   */
  'offset': (number);
}
