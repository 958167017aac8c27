import { draftMessage, noBytes } from './message.ts';
import { allVoters } from './membership.ts';
import { appendProposals, broadcastAppend } from './replication.ts';
import type { RaftState } from './state.ts';
import { noNode, type Message, type StepResult } from './types.ts';

/**
 * The kind of election. `pre` is a pre-vote, which asks who would vote without raising the term. `real` asks for votes. `transfer` asks for
 * votes at the current leader's request, so voters respond even though they have a live leader.
 */
export type Campaign = 'pre' | 'real' | 'transfer';

/** The context that marks a vote request as part of a leadership transfer. Other nodes compare these exact bytes. */
const transferContext = Uint8Array.from('CampaignTransfer', (character) => character.charCodeAt(0));

/** Starts an election if this node may win one now. */
export function startElection(raft: RaftState, campaign: Campaign): StepResult {
  if (raft.role === 'leader' || (campaign !== 'transfer' && isLoyal(raft))) return 'ignored';
  if (!raft.settings.mayCampaign()) return 'ignored';
  if (!raft.promotable) {
    raft.say?.('warn', `${raft.id} cannot lead: it is not a voter, or has a pending snapshot`);
    return 'ignored';
  }
  if (hasUnappliedMembershipChange(raft)) {
    raft.say?.('warn', `${raft.id} does not campaign at term ${raft.term}: a membership change is not applied yet`);
    return 'ignored';
  }
  askForVotes(raft, campaign);
  return 'accepted';
}

/**
 * Whether a committed membership change has not been applied yet, in which case the set of voters may be outdated. The log is read in
 * pages, because many entries may be unapplied.
 */
function hasUnappliedMembershipChange(raft: RaftState): boolean {
  const { log, settings } = raft;
  // Skip compacted entries. They have been applied, even if the Raft core has not been told so yet.
  let next = Math.max(log.applied + 1, log.firstIndex);
  while (next <= log.committed) {
    const entries = log.slice(next, log.committed + 1, settings.committedBytesMax) ?? [];
    if (entries.some((entry) => entry.type !== 'normal')) return true;
    if (entries.length === 0) return false;
    next += entries.length;
  }
  return false;
}

function askForVotes(raft: RaftState, campaign: Campaign): void {
  const pre = campaign === 'pre';
  if (pre) becomePreCandidate(raft);
  else becomeCandidate(raft);
  const term = pre ? raft.term + 1 : raft.term;
  for (const id of allVoters(raft.tracker.confState)) {
    const message = id === raft.id ? ownVote(pre, id) : voteRequest(raft, campaign, id);
    message.term = term;
    raft.send(message);
  }
}

/**
 * Creates a candidate's vote for itself. It is delivered as a message, because the vote may be counted only after it has been written to
 * disk.
 */
function ownVote(pre: boolean, id: number): ReturnType<typeof draftMessage> {
  return draftMessage(pre ? 'preVoteResponse' : 'voteResponse', id);
}

function voteRequest(raft: RaftState, campaign: Campaign, id: number): ReturnType<typeof draftMessage> {
  const message = draftMessage(campaign === 'pre' ? 'preVote' : 'vote', id);
  message.index = raft.log.lastIndex;
  message.logTerm = raft.log.lastTerm;
  message.context = campaign === 'transfer' ? transferContext : noBytes;
  return message;
}

function becomePreCandidate(raft: RaftState): void {
  // A pre-vote leaves the term, the vote and the timers unchanged, so a node that cannot win has no lasting effect.
  raft.tracker.clearVotes();
  raft.leader = noNode;
  raft.role = 'preCandidate';
  raft.say?.('info', `${raft.id} starts a pre-vote for term ${raft.term + 1}`);
}

function becomeCandidate(raft: RaftState): void {
  raft.reset(raft.term + 1);
  raft.vote = raft.id;
  raft.role = 'candidate';
  raft.say?.('info', `${raft.id} became candidate at term ${raft.term}`);
}

function becomeLeader(raft: RaftState): void {
  raft.reset(raft.term);
  raft.leader = raft.id;
  raft.role = 'leader';
  const self = raft.tracker.get(raft.id);
  if (self !== undefined) {
    self.becomeReplicate();
    self.recentActive = true;
  }
  // Assume that the uncommitted tail of the log contains a membership change, instead of scanning the tail for it.
  raft.pendingConfIndex = raft.log.lastIndex;
  raft.say?.('info', `${raft.id} became leader at term ${raft.term}`);
  // Append an empty entry, because entries of earlier terms can be committed only together with an entry of the leader's own term.
  appendProposals(raft, [{ type: 'normal', data: noBytes }]);
  broadcastAppend(raft);
}

/** Counts a vote response on a candidate, or a pre-vote response on a pre-candidate, and acts on the result of the election. */
export function countVote(raft: RaftState, response: Message): StepResult {
  const result = raft.tracker.recordVote(response.from, !response.reject);
  if (result === 'won') {
    if (raft.role === 'preCandidate') askForVotes(raft, 'real');
    else becomeLeader(raft);
  } else if (result === 'lost') {
    raft.becomeFollower(raft.term, noNode);
  }
  return 'accepted';
}

/**
 * Whether to ignore a vote request because a leader was heard from within the election timeout. Requests that are part of a leadership
 * transfer are never ignored.
 */
export function isProtectedFrom(raft: RaftState, request: Message): boolean {
  if (!raft.settings.checkQuorum || isTransfer(request.context)) return false;
  // Keep this node's promise not to vote before `loyalUntil`, whether or not it knows a leader. A higher term makes a node forget its
  // leader, but that leader may still be serving reads under its lease.
  if (isLoyal(raft)) return true;
  const alive = raft.leader !== noNode && raft.electionElapsed < raft.settings.electionTicks;
  return alive && request.term > raft.term;
}

function isLoyal(raft: RaftState): boolean {
  return raft.ticks < raft.loyalUntil;
}

function isTransfer(context: Uint8Array): boolean {
  return (
    context.length === transferContext.length && context.every((byte, position) => byte === transferContext[position])
  );
}

/** Grants or rejects a vote or pre-vote request. A node does this in any role. */
export function answerVoteRequest(raft: RaftState, request: Message): StepResult {
  const pre = request.type === 'preVote';
  const free =
    raft.vote === request.from || (raft.vote === noNode && raft.leader === noNode) || (pre && request.term > raft.term);
  const granted = free && raft.log.isUpToDate(request.index, request.logTerm);
  const answer = draftMessage(pre ? 'preVoteResponse' : 'voteResponse', request.from);
  // A granted pre-vote carries the future term that was requested, while a rejection carries this node's current term.
  answer.term = granted ? request.term : raft.term;
  answer.reject = !granted;
  raft.send(answer);
  if (granted && !pre) {
    raft.electionElapsed = 0;
    raft.vote = request.from;
  }
  raft.say?.(
    'info',
    `${raft.id} ${granted ? 'grants' : 'rejects'} ${request.type} from ${request.from} for term ${request.term}`,
  );
  return 'accepted';
}
