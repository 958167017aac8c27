import { startElection } from './election.ts';
import { draftMessage } from './message.ts';
import { parseConfState } from './membership.ts';
import { contextOf } from './reads.ts';
import { switchMembership } from './reconfigure.ts';
import type { RaftState, StepTable } from './state.ts';
import { noNode, type Message, type Snapshot, type StepResult } from './types.ts';

const handlers: StepTable = {
  append: obeyLeader,
  heartbeat: obeyLeader,
  snapshot: obeyLeader,
  propose: (raft, message) =>
    raft.settings.disableProposalForwarding ? 'proposalForwardingDisabled' : passToLeader(raft, message),
  transferLeader: passToLeader,
  readIndex: passToLeader,
  // No pre-vote: the leader itself asks for this, and each round trip is time without a leader.
  timeoutNow: (raft) => startElection(raft, 'transfer'),
  readIndexResponse: (raft, message) => {
    raft.readStates.push({ index: message.index, context: contextOf(message) });
    return 'accepted';
  },
};

/** What a follower does with a message of its term. */
export function stepFollower(raft: RaftState, message: Message): StepResult {
  return handlers[message.type]?.(raft, message) ?? 'ignored';
}

function passToLeader(raft: RaftState, message: Message): StepResult {
  if (raft.leader === noNode) return 'noLeader';
  // A proposal that comes from a peer that takes this node for the leader keeps its sender.
  raft.send({ ...message, to: raft.leader });
  return 'accepted';
}

/** A message that only the leader of the term sends. Candidates become followers before they come here. */
export function obeyLeader(raft: RaftState, message: Message): StepResult {
  raft.electionElapsed = 0;
  raft.stayLoyal();
  raft.leader = message.from;
  if (message.type === 'append') return handleAppend(raft, message);
  if (message.type === 'heartbeat') return handleHeartbeat(raft, message);
  return message.snapshot === undefined ? 'malformed' : handleSnapshot(raft, message, message.snapshot);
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
  // They all come after `committed`, so nothing that is committed can be replaced.
  if (position < message.entries.length) {
    log.unstable.append(position === 0 ? message.entries : message.entries.slice(position));
  }
  const last = message.index + message.entries.length;
  // Behind `last` this log may still hold what the leader does not have.
  log.commitTo(Math.min(message.commit, last));
  answerAppend(raft, message.from, last);
  return 'accepted';
}

function answerAppend(raft: RaftState, leader: number, index: number): void {
  const answer = draftMessage('appendResponse', leader);
  answer.index = index;
  raft.send(answer);
}

/** The hint lets the leader skip all entries whose term rules them out, instead of probing one by one. */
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
    // The leader remembers answers of this node about entries that are not here: its disk has forgotten them. An answer
    // would let it count for quorums that it cannot stand for.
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

/** Replaces the log by the snapshot, unless the log has all of it already. */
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

/** Lets others win an election at once, without one's own timeout being touched. */
export function forgetLeader(raft: RaftState): StepResult {
  if (raft.role !== 'follower' || raft.leader === noNode) return 'ignored';
  // Lease-based reads rely on followers that protect their leader.
  if (raft.settings.readOnly === 'leaseBased') return 'ignored';
  raft.say?.('info', `${raft.id} forgets its leader ${raft.leader} at term ${raft.term}`);
  raft.leader = noNode;
  return 'accepted';
}
