// @ts-nocheck
// Original file: raft.proto

import type { RaftMemberInput as _tallship_v1_RaftMemberInput, RaftMember as _tallship_v1_RaftMember } from '../../tallship/v1/RaftMember.ts';

export interface RaftBatchInput {
  /**
   * First batch of a stream only: the Raft history, the sender and its current address. The certificate must be that node's.
   */
  'clusterId'?: (string);
  'epoch'?: (number);
  /**
   * Encoded by manager/raft: opaque here, so that the hot path pays for no second representation.
   */
  'messages'?: (Buffer | Uint8Array | string)[];
  'sender'?: (_tallship_v1_RaftMemberInput);
  /**
   * First batch only: the protocol version that the receiver must support. 0: version 1.
   */
  'protocolVersion'?: (number);
}

export interface RaftBatch {
  /**
   * First batch of a stream only: the Raft history, the sender and its current address. The certificate must be that node's.
   */
  'clusterId': (string);
  'epoch': (number);
  /**
   * Encoded by manager/raft: opaque here, so that the hot path pays for no second representation.
   */
  'messages': (Buffer)[];
  'sender'?: (_tallship_v1_RaftMember);
  /**
   * First batch only: the protocol version that the receiver must support. 0: version 1.
   */
  'protocolVersion': (number);
}
