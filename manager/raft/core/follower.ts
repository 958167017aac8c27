import { startElection } from './election.ts';
import { draftMessage } from './message.ts';
import { parseConfState } from './membership.ts';
import { contextOf } from './reads.ts';
import { switchMembership } from './reconfigure.ts';
import type { RaftState, StepTable } from './state.ts';
import { noNode, type Entry, type Message, type Snapshot, type StepResult } from './types.ts';

const handlers: StepTable = {
  append: obeyLeader,
  heartbeat: obeyLeader,
  snapshot: obeyLeader,
  propose: (raft, message) =>
    raft.settings.disableProposalForwarding ? 'proposalForwardingDisabled' : passToLeader(raft, message),
  transferLeader: passToLeader,
  readIndex: passToLeader,
  // Skip the pre-vote for a leadership transfer. The leader itself requested this election, and each round trip is time without a leader.
  timeoutNow: (raft) => startElection(raft, 'transfer'),
  readIndexResponse: (raft, message) => {
    raft.readStates.push({ index: message.index, context: contextOf(message) });
    return 'accepted';
  },
};

/** Handles a message of the current term on a follower. */
export function stepFollower(raft: RaftState, message: Message): StepResult {
  return handlers[message.type]?.(raft, message) ?? 'ignored';
}

function passToLeader(raft: RaftState, message: Message): StepResult {
  if (raft.leader === noNode) return 'noLeader';
  // Keep the `from` field when forwarding, because the proposal may come from a peer that believes this node is the leader.
  raft.send({ ...message, to: raft.leader });
  return 'accepted';
}

/**
 * Handles an append, heartbeat or snapshot message, which only the term's leader sends. A candidate becomes a follower before this function
 * is called.
 */
export function obeyLeader(raft: RaftState, message: Message): StepResult {
  raft.electionElapsed = 0;
  raft.stayLoyal();
  raft.leader = message.from;
  if (message.type === 'append') return handleAppend(raft, message);
  if (message.type === 'heartbeat') return handleHeartbeat(raft, message);
  return message.snapshot === undefined ? 'malformed' : handleSnapshot(raft, message, message.snapshot);
}

/**
 * Whether a leader's entries or snapshot contradict what this node has committed. Every leader has all committed entries, unless it was
 * elected by a node whose disk had gone back in time.
 */
export function contradictsCommitted({ log }: RaftState, message: Message): boolean {
  if (message.type !== 'append' && message.type !== 'snapshot') return false;
  const committedTerm = log.term(log.committed) ?? 0;
  const contradicts = ({ index, term }: Pick<Entry, 'index' | 'term'>): boolean => {
    // Terms never decrease along a log, which also tells something about entries that are compacted or missing here.
    if (index > log.committed) return term < committedTerm;
    return term > committedTerm || (log.term(index) ?? term) !== term;
  };
  if (message.snapshot !== undefined) return contradicts(message.snapshot.metadata);
  if (contradicts({ index: message.index, term: message.logTerm })) return true;
  return message.index < log.committed && message.entries.some(contradicts);
}

function handleAppend(raft: RaftState, message: Message): StepResult {
  const { log } = raft;
  if (message.index < log.committed) {
    answerAppend(raft, message.from, log.committed);
    return 'accepted';
  }
  if (!log.matches(message.index, message.logTerm)) {
    refuseAppend(raft, message);
    return 'accepted';
  }
  const position = log.firstNew(message.entries);
  // Append the entries that are new or conflicting. They all come after `committed`, so no committed entry can be overwritten.
  if (position < message.entries.length) {
    log.unstable.append(position === 0 ? message.entries : message.entries.slice(position));
  }
  const last = message.index + message.entries.length;
  // Commit no further than `last`, because later entries in this log may differ from the leader's.
  log.commitTo(Math.min(message.commit, last));
  answerAppend(raft, message.from, last);
  return 'accepted';
}

function answerAppend(raft: RaftState, leader: number, index: number): void {
  const answer = draftMessage('appendResponse', leader);
  answer.index = index;
  raft.send(answer);
}

/**
 * Rejects an append whose previous entry does not match this log. The response has a hint that lets the leader skip all entries whose term
 * cannot match, instead of probing them one by one.
 */
function refuseAppend(raft: RaftState, message: Message): void {
  const hint = raft.log.lastWithTermUpTo(message.index, message.logTerm);
  const answer = draftMessage('appendResponse', message.from);
  answer.index = message.index;
  answer.reject = true;
  answer.rejectHint = hint.index;
  answer.logTerm = hint.term;
  raft.send(answer);
  raft.say?.('debug', `${raft.id} lacks entry ${message.index} of term ${message.logTerm}, hint index ${hint.index}`);
}

function handleHeartbeat(raft: RaftState, message: Message): StepResult {
  if (message.commit > raft.log.lastIndex) {
    // This node once acknowledged entries that are not in its log, so its disk has lost them. Do not respond, because a response would
    // count this node toward quorums for entries that it does not have.
    return 'beyondLog';
  }
  raft.log.commitTo(message.commit);
  const answer = draftMessage('heartbeatResponse', message.from);
  answer.context = message.context;
  raft.send(answer);
  return 'accepted';
}

function handleSnapshot(raft: RaftState, message: Message, snapshot: Snapshot): StepResult {
  const confState = parseConfState(snapshot.metadata.confState);
  if ('error' in confState) return 'malformed';
  const restored = restore(raft, snapshot, confState);
  answerAppend(raft, message.from, restored ? raft.log.lastIndex : raft.log.committed);
  return 'accepted';
}

/** Replaces the log with a snapshot, unless the log already contains the snapshot's entries. Returns whether the log was replaced. */
function restore(raft: RaftState, snapshot: Snapshot, confState: Snapshot['metadata']['confState']): boolean {
  const { index, term } = snapshot.metadata;
  if (index <= raft.log.committed) return false;
  const { voters, votersOutgoing, learners } = confState;
  if (![voters, votersOutgoing, learners].some((members) => members.includes(raft.id))) {
    raft.say?.('warn', `${raft.id} ignores the snapshot at ${index}: it is not in the snapshot's configuration`);
    return false;
  }
  if (raft.log.matches(index, term)) {
    raft.log.commitTo(index);
    return false;
  }
  raft.log.restore(snapshot);
  switchMembership(raft, confState, new Set(raft.tracker.members.map((member) => member.id)));
  raft.say?.('info', `${raft.id} restores the snapshot at ${index} of term ${term}`);
  return true;
}

/** Makes a follower forget its leader, so that it can vote in another node's election at once. Its own election timer is not affected. */
export function forgetLeader(raft: RaftState): StepResult {
  if (raft.role !== 'follower' || raft.leader === noNode) return 'ignored';
  // Refuse with lease-based reads, which rely on followers rejecting votes while they have a leader.
  if (raft.settings.readOnly === 'leaseBased') return 'ignored';
  raft.say?.('info', `${raft.id} forgets its leader ${raft.leader} at term ${raft.term}`);
  raft.leader = noNode;
  return 'accepted';
}
