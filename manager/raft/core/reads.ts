import { draftMessage } from './message.ts';
import { broadcastHeartbeat } from './replication.ts';
import type { RaftState } from './state.ts';
import { noNode, type Message, type StepResult } from './types.ts';

/** Linearizable reads without log entries (Raft dissertation, section 6.4). */

/** Members ask one question at a time for all their readers. More than this comes from one that is broken. */
const waitingReadsMax = 10_000;

/** The leader learns of a read: its own, or one that a follower sent on. */
export function acceptRead(raft: RaftState, request: Message): StepResult {
  if (raft.reads.size + raft.earlyReads.length >= waitingReadsMax) return 'readQueueFull';
  handleRead(raft, request);
  return 'accepted';
}

function handleRead(raft: RaftState, request: Message): void {
  if (raft.tracker.isOnlyVoter(raft.id) && hasCommittedInTerm(raft)) {
    answerRead(raft, request, raft.log.committed);
  } else if (!hasCommittedInTerm(raft)) {
    // A new leader does not know yet which of the old entries are committed.
    raft.earlyReads.push(request);
  } else {
    confirmRead(raft, request);
  }
}

/** To be called when the commit index rose: the first entry of the term lets the early reads go on. */
export function releaseEarlyReads(raft: RaftState): void {
  if (raft.earlyReads.length === 0 || !hasCommittedInTerm(raft)) return;
  const requests = raft.earlyReads;
  raft.earlyReads = [];
  for (const request of requests) handleRead(raft, request);
}

function hasCommittedInTerm(raft: RaftState): boolean {
  return raft.log.matches(raft.log.committed, raft.term);
}

function confirmRead(raft: RaftState, request: Message): void {
  if (raft.ticks < raft.leaseEnd) {
    answerRead(raft, request, raft.log.committed);
    return;
  }
  const context = contextOf(request);
  raft.reads.add(context, { request, index: raft.log.committed, askedAt: raft.ticks });
  acknowledge(raft, context, raft.id);
  broadcastHeartbeat(raft, context);
}

/** A follower answered a heartbeat. Once a quorum has, nobody else can have been leader when the read came. */
export function countReadAck(raft: RaftState, response: Message): void {
  if (response.context.length > 0) acknowledge(raft, response.context, response.from);
}

/** The members changed: those who have answered may be enough now. If this node is alone, nobody else will answer. */
export function recountReads(raft: RaftState): void {
  const newest = raft.reads.newestContext();
  if (newest !== undefined) acknowledge(raft, newest, raft.id);
}

function acknowledge(raft: RaftState, context: Uint8Array, node: number): void {
  const acks = raft.reads.acknowledge(context, node);
  if (acks === undefined) return;
  if (raft.tracker.resultOf((voter) => (acks.has(voter.id) ? true : undefined)) !== 'won') return;
  for (const progress of raft.tracker.members) progress.spareForReads = !acks.has(progress.id);
  for (const read of raft.reads.releaseUpTo(context)) {
    answerRead(raft, read.request, read.index);
    extendLease(raft, read.askedAt);
  }
}

/**
 * All who answered elect nobody for an election timeout, counted from when they were asked. One tick less: they may
 * have been asked just before the leader's clock ticked, and have heard of it just before theirs did.
 */
function extendLease(raft: RaftState, askedAt: number): void {
  if (raft.settings.readOnly !== 'leaseBased' || raft.hasOfferedLead) return;
  raft.leaseEnd = askedAt + raft.settings.electionTicks - 1;
}

function answerRead(raft: RaftState, request: Message, index: number): void {
  if (request.from === noNode || request.from === raft.id) {
    raft.readStates.push({ index, context: contextOf(request) });
    return;
  }
  const answer = draftMessage('readIndexResponse', request.from);
  answer.index = index;
  answer.entries = request.entries;
  raft.send(answer);
}

export function contextOf(request: Message): Uint8Array {
  const entry = request.entries[0];
  if (entry === undefined) throw new Error('a read request without a context passed validation');
  return entry.data;
}
