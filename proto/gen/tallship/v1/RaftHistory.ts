// @ts-nocheck
// Original file: raft.proto

import type { RaftPositionInput as _tallship_v1_RaftPositionInput, RaftPosition as _tallship_v1_RaftPosition } from '../../tallship/v1/RaftPosition.ts';
import type { RaftMemberInput as _tallship_v1_RaftMemberInput, RaftMember as _tallship_v1_RaftMember } from '../../tallship/v1/RaftMember.ts';
import type { HistoryTimelineInput as _tallship_v1_HistoryTimelineInput, HistoryTimeline as _tallship_v1_HistoryTimeline } from '../../tallship/v1/HistoryTimeline.ts';
import type { Long } from '@grpc/proto-loader';

export interface RaftHistoryInput {
  'raftId'?: (number | string | Long);
  'epoch'?: (number);
  'term'?: (number | string | Long);
  /**
   * The last entry of the log.
   */
  'end'?: (_tallship_v1_RaftPositionInput);
  /**
   * The last entry that is known to be committed.
   */
  'commit'?: (_tallship_v1_RaftPositionInput);
  /**
   * The last entry that the caller has acknowledged to this leader. Its index is 0 on other members.
   */
  'acknowledged'?: (_tallship_v1_RaftPositionInput);
  'members'?: (_tallship_v1_RaftMemberInput)[];
  /**
   * The Raft IDs of the members that vote.
   */
  'voters'?: (number | string | Long)[];
  /**
   * The timelines of the applied state, as in Cluster.timelines. Empty until the member has applied what it knows to be committed.
   */
  'timelines'?: (_tallship_v1_HistoryTimelineInput)[];
  /**
   * True if the member can follow no leader, because its history has diverged from that of the others.
   */
  'hasDiverged'?: (boolean);
}

export interface RaftHistory {
  'raftId': (number);
  'epoch': (number);
  'term': (number);
  /**
   * The last entry of the log.
   */
  'end': (_tallship_v1_RaftPosition);
  /**
   * The last entry that is known to be committed.
   */
  'commit': (_tallship_v1_RaftPosition);
  /**
   * The last entry that the caller has acknowledged to this leader. Its index is 0 on other members.
   */
  'acknowledged': (_tallship_v1_RaftPosition);
  'members': (_tallship_v1_RaftMember)[];
  /**
   * The Raft IDs of the members that vote.
   */
  'voters': (number)[];
  /**
   * The timelines of the applied state, as in Cluster.timelines. Empty until the member has applied what it knows to be committed.
   */
  'timelines': (_tallship_v1_HistoryTimeline)[];
  /**
   * True if the member can follow no leader, because its history has diverged from that of the others.
   */
  'hasDiverged'?: (boolean);
}
