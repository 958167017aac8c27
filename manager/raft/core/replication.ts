import { payloadSize } from './entry-size.ts';
import { allMembers } from './membership.ts';
import { draftMessage, noBytes, noEntries } from './message.ts';
import type { Progress } from './progress.ts';
import type { RaftState } from './state.ts';
import type { Entry } from './types.ts';

/** The leader's side of the log: append, send, commit. */

/** An entry that has no place in the log yet. */
export type Proposal = Pick<Entry, 'type' | 'data'>;

/** Appends to the leader's own log. False if too much is uncommitted already; then nothing was appended. */
export function appendProposals(raft: RaftState, proposals: readonly Proposal[]): boolean {
  const bytes = payloadSize(proposals);
  // One proposal always fits, whatever its size, and empty ones (a new leader's, leaving a joint configuration) do not count.
  if (raft.uncommittedBytes > 0 && bytes > 0 && raft.uncommittedBytes + bytes > raft.settings.uncommittedBytesMax) {
    return false;
  }
  raft.uncommittedBytes += bytes;
  let index = raft.log.lastIndex;
  const term = raft.term;
  raft.log.unstable.append(proposals.map(({ type, data }) => ({ term, index: (index += 1), type, data })));
  // The leader counts itself only once its own disk has the entries: this answer waits for it.
  const answer = draftMessage('appendResponse', raft.id);
  answer.index = index;
  raft.send(answer);
  return true;
}

/**
 * Sends the follower what it lacks: entries, a snapshot if those are gone, or, with `evenEmpty`, at least the commit index.
 * False if nothing was sent, because it is paused or has everything.
 */
export function sendAppend(raft: RaftState, progress: Progress, evenEmpty: boolean): boolean {
  if (progress.paused) return false;
  const previous = progress.next - 1;
  const previousTerm = raft.log.term(previous);
  if (previousTerm === undefined) return sendSnapshot(raft, progress);
  const entries = entriesFor(raft, progress);
  if (entries === undefined) return sendSnapshot(raft, progress);
  if (entries.length === 0 && !evenEmpty) return false;

  const message = draftMessage('append', progress.id);
  message.index = previous;
  message.logTerm = previousTerm;
  message.entries = entries;
  message.commit = raft.log.committed;
  raft.send(message);
  progress.sentEntries(entries.length, entries.length === 0 ? 0 : payloadSize(entries));
  progress.sentCommit(raft.log.committed);
  return true;
}

function entriesFor(raft: RaftState, progress: Progress): readonly Entry[] | undefined {
  // If all messages on their way were lost, only an empty append finds out: its refusal restarts the flow.
  if (progress.state === 'replicate' && progress.inflights.full) return noEntries;
  return raft.log.slice(progress.next, raft.log.lastIndex + 1, raft.settings.messageBytesMax);
}

function sendSnapshot(raft: RaftState, progress: Progress): boolean {
  // A snapshot is expensive and stops the flow, so it is only sent to a node that shows signs of life.
  if (!progress.recentActive) return false;
  const snapshot = raft.log.snapshot(progress.id);
  if (snapshot === undefined || !allMembers(snapshot.metadata.confState).includes(progress.id)) return false;
  raft.say?.('debug', `${raft.id} sends the snapshot at ${snapshot.metadata.index} to ${progress.id}`);
  progress.becomeSnapshot(snapshot.metadata.index);
  const message = draftMessage('snapshot', progress.id);
  message.snapshot = snapshot;
  raft.send(message);
  return true;
}

export function broadcastAppend(raft: RaftState): void {
  for (const progress of raft.tracker.members) {
    if (progress.id !== raft.id) sendAppend(raft, progress, true);
  }
}

/** Heartbeats also confirm the reads that wait. */
export function broadcastHeartbeat(raft: RaftState, context = raft.reads.newestContext() ?? noBytes): void {
  for (const progress of raft.tracker.members) {
    if (progress.id !== raft.id) sendHeartbeat(raft, progress, context);
  }
}

function sendHeartbeat(raft: RaftState, progress: Progress, context: Uint8Array): void {
  const message = draftMessage('heartbeat', progress.id);
  // Never more than the follower is known to have: it may hold other entries behind that.
  message.commit = Math.min(progress.match, raft.log.committed);
  message.context = context;
  raft.send(message);
  progress.sentCommit(message.commit);
}

/**
 * Commits what a quorum holds. Only an entry of the present term is committed by counting; it takes the older ones with
 * it (Raft paper, section 5.4.2).
 */
export function advanceCommit(raft: RaftState): boolean {
  const index = raft.tracker.quorumIndex();
  if (index <= raft.log.committed || !raft.log.matches(index, raft.term)) return false;
  raft.log.commitTo(index);
  for (const progress of raft.tracker.members) progress.spareForCommits = progress.match < index;
  return true;
}
