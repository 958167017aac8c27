import { draftMessage, noBytes } from './message.ts';
import { allVoters } from './membership.ts';
import { appendProposals, broadcastAppend } from './replication.ts';
import type { RaftState } from './state.ts';
import { noNode, type Message, type StepResult } from './types.ts';

/**
 * `pre` asks who would vote, without raising the term; `real` asks for votes; `transfer` does so with the present
 * leader's blessing, which the voters must not protect.
 */
export type Campaign = 'pre' | 'real' | 'transfer';

/** Marks a vote request that the present leader asked for. The text is what other nodes compare. */
const transferContext = Uint8Array.from('CampaignTransfer', (character) => character.charCodeAt(0));

/** Starts an election if this node may win one now. */
export function startElection(raft: RaftState, campaign: Campaign): StepResult {
  if (raft.role === 'leader' || (campaign !== 'transfer' && isLoyal(raft))) return 'ignored';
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

/** A committed change that is not applied could make the set of voters wrong. Read in pages: the gap may be long. */
function hasUnappliedMembershipChange(raft: RaftState): boolean {
  const { log, settings } = raft;
  // What is compacted was applied, even if this core has not heard of it yet.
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

/** The vote for oneself counts only once it is on disk, so it comes back as a message. */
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
  // Neither term nor vote nor timers change: a node that cannot win leaves no trace.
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
  // There may be a membership change in the uncommitted tail. Nobody has looked, so assume there is one.
  raft.pendingConfIndex = raft.log.lastIndex;
  raft.say?.('info', `${raft.id} became leader at term ${raft.term}`);
  // Older entries commit only together with one of the own term.
  appendProposals(raft, [{ type: 'normal', data: noBytes }]);
  broadcastAppend(raft);
}

/** A (pre-)candidate counts an answer of its own kind. */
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

/** A leader that was heard from within an election timeout is protected from elections that it did not ask for. */
export function isProtectedFrom(raft: RaftState, request: Message): boolean {
  if (!raft.settings.checkQuorum || isTransfer(request.context)) return false;
  // A higher term makes a node forget its leader, but that one may still answer reads.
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

/** Any node answers a request for its (pre-)vote in the present term. */
export function answerVoteRequest(raft: RaftState, request: Message): StepResult {
  const pre = request.type === 'preVote';
  const free =
    raft.vote === request.from || (raft.vote === noNode && raft.leader === noNode) || (pre && request.term > raft.term);
  const granted = free && raft.log.isUpToDate(request.index, request.logTerm);
  const answer = draftMessage(pre ? 'preVoteResponse' : 'voteResponse', request.from);
  // A granted pre-vote speaks of the future term that was asked for; a refusal tells the present one.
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
