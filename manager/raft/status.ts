import type { MemberStatus, Status } from './core/index.ts';
import type { Member, Roster } from './membership/roster.ts';
import type { Self } from './transport/index.ts';
import type { Leadership, RaftMemberStatus, RaftStatus } from './types.ts';

export interface StatusSources {
  readonly self: Self;
  readonly core: Status;
  readonly leadership: Leadership;
  readonly roster: Roster;
  readonly applied: number;
  readonly snapshotIndex: number;
  readonly isDiskFull: boolean;
  readonly canWrite: boolean;
  readonly refusal: string | undefined;
  readonly isStalled: (raftId: number) => boolean;
  readonly isReachable: (raftId: number) => boolean;
  readonly hasForked: (raftId: number) => boolean;
  readonly silentMs: (raftId: number) => number;
  /** Whether a peer has long been silent. The function is provided only while this member has had no leader for a long time. */
  readonly isSilent: ((raftId: number) => boolean) | undefined;
}

/** Builds the status of a Raft member for display. */
export function describeStatus(sources: StatusSources): RaftStatus {
  const { self, core, leadership, roster, isSilent } = sources;
  const members = [...roster.members.values()].map((member) => describeMember(member, sources));
  return {
    raftId: self.raftId,
    clusterId: self.clusterId,
    epoch: self.epoch,
    term: leadership.term,
    role: core.softState.role,
    leading: leadership.leading,
    leader: leadership.leader,
    committed: core.hardState.commit,
    applied: sources.applied,
    lastIndex: core.lastIndex,
    snapshotIndex: sources.snapshotIndex,
    diskFull: sources.isDiskFull,
    ...(!sources.canWrite && { cannotWrite: true }),
    refusal: sources.refusal,
    members,
    silentVoters: isSilent && members.filter(({ voter, raftId }) => voter && isSilent(raftId)),
  };
}

function describeMember(member: Member, sources: StatusSources): RaftMemberStatus {
  const { core, silentMs } = sources;
  const { voters, votersOutgoing } = core.confState;
  const progress = core.members.find(({ id }) => id === member.raftId);
  return {
    ...member,
    voter: voters.includes(member.raftId) || votersOutgoing.includes(member.raftId),
    silentMs: silentMs(member.raftId),
    ...(sources.hasForked(member.raftId) && { hasForked: true }),
    ...(sources.isStalled(member.raftId) && { isStalled: true }),
    progress: progress && describeProgress(progress, sources.isReachable(member.raftId)),
  };
}

function describeProgress({ state, match }: MemberStatus, reachable: boolean): RaftMemberStatus['progress'] {
  return { state, match, reachable };
}

/** Whether a member answers the leader and stores its entries. The store does not hold this fact, and only the leader's status has it. */
export function isReachable({ leader, members }: RaftStatus, raftId: number): boolean {
  const member = members.find((one) => one.raftId === raftId);
  return raftId === leader?.raftId || (member?.progress?.reachable === true && member.isStalled !== true);
}
