import { resolveSettings, type Settings } from './config.ts';
import { RaftLog } from './log.ts';
import { allMembers, parseConfState } from './membership.ts';
import type { Draft } from './message.ts';
import { ReadQueue } from './read-queue.ts';
import { Tracker } from './tracker.ts';
import {
  noNode,
  type HardState,
  type Message,
  type MessageType,
  type RaftConfig,
  type RaftStorage,
  type ReadState,
  type Role,
  type StepResult,
} from './types.ts';

/** How a role answers each type of message; it ignores the types that are missing. */
export type StepTable = {
  readonly [Type in MessageType]?: (raft: RaftState, message: Message) => StepResult;
};

/**
 * What promises something about this node's disk must not leave before the disk has it. That holds for a candidate,
 * too: one that won without its own vote, and then forgot the term in a crash, could lead in it once more and give
 * other entries the same place.
 */
const promises: ReadonlySet<Message['type']> = new Set(['appendResponse', 'vote', 'voteResponse', 'preVoteResponse']);

/**
 * Everything that one node knows, and the few moves that all roles share. The rules live in the modules around it:
 * `step.ts` (terms, votes, candidates), `leader.ts`, `follower.ts`, `election.ts`, `replication.ts`, `reconfigure.ts`.
 */
export class RaftState {
  readonly settings: Settings;
  readonly say: RaftConfig['log'];
  readonly log: RaftLog;
  readonly tracker: Tracker;

  term = 0;
  vote = noNode;
  role: Role = 'follower';
  leader = noNode;

  /** Ticks since the leader was heard from; on a leader, since the last quorum check. */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  /** Since the start. Leases are counted in them, because they never go back. */
  ticks = 0;
  /** Leader only: until then nobody else can be elected, so reads need no question. */
  leaseEnd = 0;
  /** Leader only: somebody was told to take over and may do so at any time, so there is no lease in this term any more. */
  hasOfferedLead = false;
  /** Only with leases: until then this node helps nobody to the lead, because a leader that it answered relies on it. */
  loyalUntil = 0;
  /** Drawn anew with each role or term, so that elections rarely collide. */
  electionTimeout = 0;

  /** Leader only: who shall take over. */
  leadTransferee = noNode;
  /** Leader only: a membership change may be in the log up to here; the next one waits until it is applied. */
  pendingConfIndex = 0;
  /** Leader only: payload bytes that are appended but not applied. */
  uncommittedBytes = 0;

  /** Reads that wait for heartbeats to come back. */
  readonly reads = new ReadQueue();
  /** Reads that came before this leader has committed anything in its term. */
  earlyReads: Message[] = [];
  readStates: ReadState[] = [];

  /** May leave at once. */
  messages: Message[] = [];
  /** May leave once all that is unstable now is on disk. */
  messagesAfterAppend: Message[] = [];

  constructor(config: RaftConfig) {
    this.settings = resolveSettings(config);
    this.say = config.log;
    const { hardState, confState } = config.storage.initialState();
    const parsed = parseConfState(confState);
    if ('error' in parsed) throw new Error(`stored membership: ${parsed.error}`);
    this.log = new RaftLog(config.storage, this.settings.committedBytesMax);
    this.tracker = new Tracker(parsed, this.settings);
    this.tracker.configure(parsed, new Set(), this.log.lastIndex);
    this.#load(hardState, config.storage);
    this.#loadApplied(config.applied ?? 0);
    this.reset(this.term);
    this.say?.(
      'info',
      `${this.id} starts at term ${this.term}, members [${allMembers(parsed).join(' ')}], ` +
        `log ${this.log.firstIndex}..${this.log.lastIndex}, committed ${this.log.committed}, applied ${this.log.applied}`,
    );
  }

  #load(hardState: HardState, storage: RaftStorage): void {
    if (hardState.commit > storage.lastIndex()) {
      throw new Error(`stored commit ${hardState.commit} is beyond the end of the log ${storage.lastIndex()}`);
    }
    this.term = hardState.term;
    this.vote = hardState.vote;
    // It may have answered a leader the moment before it fell, unless this is the very first start of one that begins with members.
    if (hardState.term > 0 || this.log.lastIndex === 0) this.stayLoyal();
    this.log.commitTo(hardState.commit);
  }

  #loadApplied(applied: number): void {
    if (applied > this.log.committed) {
      throw new Error(`applied ${applied} is beyond the committed index ${this.log.committed}`);
    }
    this.log.markApplied(applied, []);
  }

  get id(): number {
    return this.settings.id;
  }

  get hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /** May become leader: a voter whose log is not about to be replaced by a snapshot. */
  get promotable(): boolean {
    const self = this.tracker.get(this.id);
    return self !== undefined && !self.learner && this.log.unstable.snapshot === undefined;
  }

  /** Queues a message. Fills in the sender and, where the type has one and none is set, the present term. */
  send(message: Draft): void {
    if (message.from === noNode) message.from = this.id;
    if (message.term === 0 && message.type !== 'propose' && message.type !== 'readIndex') message.term = this.term;
    const isPromise = promises.has(message.type) && !(message.type === 'vote' && this.settings.hastyCandidates);
    (isPromise ? this.messagesAfterAppend : this.messages).push(message);
  }

  /** Forgets what belonged to the last role and, if `term` is new, to the last term. */
  reset(term: number): void {
    if (this.term !== term) {
      this.term = term;
      this.vote = noNode;
    }
    this.leader = noNode;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    this.electionTimeout = this.#drawElectionTimeout();
    this.leadTransferee = noNode;
    this.leaseEnd = 0;
    this.hasOfferedLead = false;
    this.pendingConfIndex = 0;
    this.uncommittedBytes = 0;
    this.reads.clear();
    this.earlyReads = [];
    this.tracker.reset(this.id, this.log.lastIndex);
  }

  #drawElectionTimeout(): number {
    const { electionTicks, random } = this.settings;
    return electionTicks + Math.floor(random() * electionTicks);
  }

  /** The leader was heard from. What it is answered may give it a lease. */
  stayLoyal(): void {
    if (this.settings.readOnly === 'leaseBased') this.loyalUntil = this.ticks + this.settings.electionTicks;
  }

  becomeFollower(term: number, leader: number): void {
    this.reset(term);
    this.role = 'follower';
    this.leader = leader;
    this.say?.('info', `${this.id} became follower at term ${term}, leader ${leader === noNode ? 'unknown' : leader}`);
  }
}
