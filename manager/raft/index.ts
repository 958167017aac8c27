export type {
  AppliedEntry,
  Leadership,
  RaftClock,
  RaftMemberStatus,
  RaftNode,
  RaftOptions,
  RaftPeer,
  RaftStart,
  RaftStatus,
  RaftTuning,
  StateMachine,
} from './types.ts';
export { openRaft } from './open.ts';
export { isReachable } from './status.ts';
export { recoverRaft, type Recovery } from './membership/recover.ts';
