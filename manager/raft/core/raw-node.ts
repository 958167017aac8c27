import { encodeConfChange } from './conf-change-codec.ts';
import { startElection } from './election.ts';
import { forgetLeader } from './follower.ts';
import { checkQuorum, noteSnapshotResult, noteUnreachable } from './leader.ts';
import { draftMessage } from './message.ts';
import { applyMembershipChange } from './reconfigure.ts';
import { broadcastHeartbeat } from './replication.ts';
import { RaftState } from './state.ts';
import { describeStatus } from './status.ts';
import { step } from './step.ts';
import {
  appendResponse,
  appendWork,
  applyResponse,
  applyWork,
  noteEntriesApplied,
  noteStored,
} from './storage-work.ts';
import {
  noNode,
  type ConfChange,
  type ConfState,
  type Entry,
  type HardState,
  type Message,
  type RaftConfig,
  type RaftCore,
  type Ready,
  type Role,
  type SoftState,
  type Status,
  type StepResult,
} from './types.ts';
import { findFault, type Receiver } from './validate.ts';

/**
 * One Raft node without clock, disk or network. `README.md` beside this file shows the loop to write around it.
 *
 * The constructor throws on a configuration or a stored state that contradicts itself.
 */
export class RawNode implements RaftCore {
  readonly #raft: RaftState;
  readonly #receiver: Receiver;
  /** The soft state and hard state that were last reported in a `Ready`. A `Ready` includes them only when they have changed. */
  #toldSoftState: SoftState;
  #toldHardState: HardState;
  /** The responses that `advance` must deliver to this node. Undefined while no `Ready` is outstanding. */
  #onAdvance: readonly Message[] | undefined;

  constructor(config: RaftConfig) {
    const raft = new RaftState(config);
    this.#raft = raft;
    this.#receiver = {
      id: raft.id,
      get term(): number {
        return raft.term;
      },
      isMember: (id) => raft.tracker.get(id) !== undefined,
    };
    this.#toldSoftState = { leader: raft.leader, role: raft.role };
    this.#toldHardState = raft.hardState;
  }

  get id(): number {
    return this.#raft.id;
  }

  get term(): number {
    return this.#raft.term;
  }

  get role(): Role {
    return this.#raft.role;
  }

  get leader(): number {
    return this.#raft.leader;
  }

  get lastTerm(): number {
    return this.#raft.log.lastTerm;
  }

  get lastIndex(): number {
    return this.#raft.log.lastIndex;
  }

  get committed(): number {
    return this.#raft.log.committed;
  }

  /** The term of an entry, or undefined if the entry is compacted or missing. */
  termAt(index: number): number | undefined {
    return this.#raft.log.term(index);
  }

  /** Gives up this node's vote in all terms up to `term`, and follows no leader of an earlier term. */
  abstain(term: number): void {
    const raft = this.#raft;
    if (term > raft.term) raft.becomeFollower(term, noNode);
    if (term === raft.term && raft.vote === noNode) raft.vote = raft.id;
  }

  /** Ticks without a leader until the next election, drawn anew with each role and term. Settable for tests. */
  get electionTimeout(): number {
    return this.#raft.electionTimeout;
  }

  set electionTimeout(ticks: number) {
    this.#raft.electionTimeout = ticks;
  }

  status(): Status {
    return describeStatus(this.#raft);
  }

  tick(slowdown: number = 1): void {
    const raft = this.#raft;
    raft.ticks += 1;
    raft.electionElapsed += 1 / slowdown;
    if (raft.role === 'leader') {
      this.#tickLeader();
    } else if (raft.promotable && raft.electionElapsed >= raft.electionTimeout) {
      raft.electionElapsed = 0;
      this.campaign();
    }
  }

  #tickLeader(): void {
    const raft = this.#raft;
    raft.heartbeatElapsed += 1;
    if (raft.electionElapsed >= raft.settings.electionTicks) {
      raft.electionElapsed = 0;
      if (raft.settings.checkQuorum) checkQuorum(raft);
      // Abort any leadership transfer, because its target did not take over within an election timeout.
      raft.leadTransferee = noNode;
    }
    if (raft.role === 'leader' && raft.heartbeatElapsed >= raft.settings.heartbeatTicks) {
      raft.heartbeatElapsed = 0;
      broadcastHeartbeat(raft);
    }
  }

  step(message: Message): StepResult {
    return this.findFault(message) ?? step(this.#raft, message);
  }

  /** Why `step` would drop the message as invalid, if it would. */
  findFault(message: Message): StepResult | undefined {
    return findFault(this.#receiver, message);
  }

  stepStorageResponse(response: Message): StepResult {
    if (response.type === 'storageAppendResponse') return noteStored(this.#raft, response);
    if (response.type === 'storageApplyResponse') return noteEntriesApplied(this.#raft, response);
    if (response.from !== this.id) return 'misaddressed';
    return this.#receiver.isMember(this.id) ? step(this.#raft, response) : 'unknownPeer';
  }

  propose(data: Uint8Array): StepResult {
    return this.#request('propose', [{ term: 0, index: 0, type: 'normal', data }]);
  }

  proposeBatch(batch: readonly Uint8Array[]): StepResult {
    if (batch.length === 0) return 'ignored';
    const entries = batch.map((data): Entry => ({ term: 0, index: 0, type: 'normal', data }));
    return this.#request('propose', entries);
  }

  proposeConfChange(change: ConfChange): StepResult {
    return this.#request('propose', [{ term: 0, index: 0, ...encodeConfChange(change) }]);
  }

  readIndex(context: Uint8Array): StepResult {
    return this.#request('readIndex', [{ term: 0, index: 0, type: 'normal', data: context }]);
  }

  #request(type: 'propose' | 'readIndex', entries: readonly Entry[]): StepResult {
    const message = draftMessage(type, this.id);
    message.from = this.id;
    message.entries = entries;
    return step(this.#raft, message);
  }

  applyConfChange(change: ConfChange): ConfState {
    return applyMembershipChange(this.#raft, change);
  }

  campaign(): StepResult {
    return startElection(this.#raft, this.#raft.settings.preVote ? 'pre' : 'real');
  }

  transferLeader(node: number): StepResult {
    const message = draftMessage('transferLeader', this.id);
    message.from = node;
    message.term = this.term;
    return step(this.#raft, message);
  }

  forgetLeader(): StepResult {
    return forgetLeader(this.#raft);
  }

  reportUnreachable(node: number): void {
    noteUnreachable(this.#raft, node);
  }

  reportSnapshot(node: number, result: 'finished' | 'failed'): void {
    noteSnapshotResult(this.#raft, node, result === 'finished');
  }

  isSpare({ type, to }: Message): boolean {
    const progress = this.#raft.tracker.get(to);
    // Never delay messages to a member that is catching up or taking over leadership, because it needs every round trip.
    if (progress?.state !== 'replicate' || progress.learner || to === this.#raft.leadTransferee) return false;
    return type === 'append' ? progress.spareForCommits : type === 'heartbeat' && progress.spareForReads;
  }

  hasReady(): boolean {
    const raft = this.#raft;
    const { log } = raft;
    return (
      raft.messages.length > 0 ||
      raft.messagesAfterAppend.length > 0 ||
      log.unstable.hasUntakenEntries ||
      log.hasAppliable(raft.settings.asyncStorageWrites) ||
      raft.readStates.length > 0 ||
      this.#isSoftStateNew() ||
      this.#isHardStateNew() ||
      log.unstable.hasUntakenSnapshot
    );
  }

  ready(): Ready {
    if (this.#onAdvance !== undefined) throw new Error('ready() was called again before advance()');
    const raft = this.#raft;
    const { log, settings } = raft;
    const told = this.#toldHardState;
    const entries = log.unstable.untakenEntries();
    const ready = {
      softState: this.#isSoftStateNew() ? { leader: raft.leader, role: raft.role } : undefined,
      readStates: raft.readStates,
      snapshot: log.unstable.hasUntakenSnapshot ? log.unstable.snapshot : undefined,
      entries,
      hardState: this.#isHardStateNew() ? raft.hardState : undefined,
      // A change of only the commit index needs no sync, because a node that loses it learns it again from the leader.
      mustSync: entries.length > 0 || raft.term !== told.term || raft.vote !== told.vote,
      messages: raft.messages,
      committedEntries: log.appliable(settings.asyncStorageWrites),
    };
    if (settings.asyncStorageWrites) this.#addStorageWork(ready);
    else this.#splitMessages(ready);
    this.#accept(ready);
    return ready;
  }

  #isSoftStateNew(): boolean {
    return this.#raft.leader !== this.#toldSoftState.leader || this.#raft.role !== this.#toldSoftState.role;
  }

  #isHardStateNew(): boolean {
    const { term, vote, log } = this.#raft;
    const told = this.#toldHardState;
    return term !== told.term || vote !== told.vote || log.committed !== told.commit;
  }

  #addStorageWork(ready: Ready & { readonly messages: Message[] }): void {
    const append = appendWork(this.#raft, ready);
    if (append !== undefined) ready.messages.push(append);
    const apply = applyWork(this.#raft, ready);
    if (apply !== undefined) ready.messages.push(apply);
  }

  /**
   * Distributes the messages that require durable state. Messages to other nodes go into this `Ready`, whose state is written before they
   * are sent. Messages to this node are delivered by `advance`.
   */
  #splitMessages(ready: Ready & { readonly messages: Message[] }): void {
    const raft = this.#raft;
    const later: Message[] = [];
    for (const message of raft.messagesAfterAppend) {
      (message.to === raft.id ? later : ready.messages).push(message);
    }
    const stored = appendResponse(raft, ready.snapshot);
    if (stored !== undefined) later.push(stored);
    const applied = applyResponse(raft, ready);
    if (applied !== undefined) later.push(applied);
    this.#onAdvance = later;
  }

  #accept(ready: Ready): void {
    const raft = this.#raft;
    this.#toldSoftState = ready.softState ?? this.#toldSoftState;
    this.#toldHardState = ready.hardState ?? this.#toldHardState;
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.markTaken();
    raft.log.markApplying(ready.committedEntries, raft.settings.asyncStorageWrites);
  }

  advance(): void {
    const responses = this.#onAdvance;
    if (responses === undefined)
      throw new Error('advance() must follow ready(), and cannot be used with asyncStorageWrites');
    this.#onAdvance = undefined;
    for (const response of responses) this.stepStorageResponse(response);
  }
}
