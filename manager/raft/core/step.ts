import { answerVoteRequest, countVote, isProtectedFrom } from './election.ts';
import { contradictsCommitted, obeyLeader, stepFollower } from './follower.ts';
import { stepLeader } from './leader.ts';
import { draftMessage } from './message.ts';
import type { RaftState, StepTable } from './state.ts';
import { noNode, type Message, type StepResult } from './types.ts';

/**
 * Processes a validated message. It first handles the message's term, then vote requests, which every role answers, and passes anything
 * else to the handler for the node's role.
 */
export function step(raft: RaftState, message: Message): StepResult {
  // Skip the term checks for proposals and read requests, which have term 0.
  if (message.term !== 0) {
    if (message.term < raft.term) return meetLowerTerm(raft, message);
    if (isVoteRequest(message) && isProtectedFrom(raft, message)) return 'ignored';
    if (contradictsCommitted(raft, message)) return 'diverged';
    if (message.term > raft.term) meetHigherTerm(raft, message);
  }
  if (isVoteRequest(message)) return answerVoteRequest(raft, message);
  switch (raft.role) {
    case 'leader':
      return stepLeader(raft, message);
    case 'follower':
      return stepFollower(raft, message);
    case 'candidate':
    case 'preCandidate':
      return stepCandidate(raft, message);
  }
}

function isVoteRequest(message: Message): boolean {
  return message.type === 'vote' || message.type === 'preVote';
}

function meetHigherTerm(raft: RaftState, message: Message): void {
  // Do not adopt the term of a pre-vote or a granted pre-vote response, because no node has entered that term yet. A rejected pre-vote does
  // carry a real term.
  if (message.type === 'preVote' || (message.type === 'preVoteResponse' && !message.reject)) return;
  const fromLeader = message.type === 'append' || message.type === 'heartbeat' || message.type === 'snapshot';
  raft.becomeFollower(message.term, fromLeader ? message.from : noNode);
}

function meetLowerTerm(raft: RaftState, message: Message): StepResult {
  const { checkQuorum, preVote } = raft.settings;
  if ((checkQuorum || preVote) && (message.type === 'append' || message.type === 'heartbeat')) {
    // Respond to a stale leader, so that it sees the higher term and steps down. With `checkQuorum` or `preVote`, a node that reached a
    // higher term while partitioned cannot spread that term through vote requests.
    raft.send(draftMessage('appendResponse', message.from));
  } else if (message.type === 'preVote') {
    // Reject the pre-vote explicitly, so that the candidate learns the current term. Otherwise a cluster in which only some nodes use
    // pre-vote could fail to elect a leader.
    const answer = draftMessage('preVoteResponse', message.from);
    answer.reject = true;
    raft.send(answer);
  }
  return 'staleTerm';
}

function stepCandidate(raft: RaftState, message: Message): StepResult {
  return candidateHandlers[message.type]?.(raft, message) ?? 'ignored';
}

const candidateHandlers: StepTable = {
  append: yieldToLeader,
  heartbeat: yieldToLeader,
  snapshot: yieldToLeader,
  voteResponse: (raft, message) => (raft.role === 'candidate' ? countVote(raft, message) : 'ignored'),
  preVoteResponse: (raft, message) => (raft.role === 'preCandidate' ? countVote(raft, message) : 'ignored'),
  propose: () => 'noLeader',
};

/** Makes a candidate follow the node that has won this term, and then handles that leader's message. */
function yieldToLeader(raft: RaftState, message: Message): StepResult {
  raft.becomeFollower(message.term, message.from);
  return obeyLeader(raft, message);
}
