import { Notifier } from '../../proto/base/index.ts';
import { AppError, type NotLeaderError, type Implementation } from '../../proto/rpc/index.ts';
import { entryDataBytes } from './codec.ts';
import {
  appendThread,
  applyThread,
  emptySnapshot,
  noNode,
  type Message,
  type RawNode,
  type Ready,
  type Snapshot,
  type StepResult,
} from './core/index.ts';
import { createCore, type CoreOptions } from './create-core.ts';
import { Followers } from './followers.ts';
import { LeaderWatch } from './leader-watch.ts';
import { Membership } from './membership/membership.ts';
import type { RaftMetrics } from './metrics.ts';
import { Outbox } from './outbox.ts';
import type { MemberTransport, TransportHooks } from './ports.ts';
import { notLeaderError, Proposals, type Proposed } from './proposals.ts';
import { Reads } from './reads.ts';
import { Replica } from './replica.ts';
import { HistoryCheck } from './membership/history-check.ts';
import { allIds, type Roster } from './membership/roster.ts';
import { Liveness } from './liveness.ts';
import { Snapshotter } from './snapshots/snapshotter.ts';
import { describeStatus } from './status.ts';
import { StepAside } from './step-aside.ts';
import { Ticker } from './ticker.ts';
import type { Leadership, RaftNode, RaftOptions, RaftPeer, RaftStatus } from './types.ts';
import { Waits } from './waits.ts';
import { Writer } from './writer.ts';

type PassedOptions = Pick<RaftOptions, 'stateMachine' | 'onFailure' | 'onLogLost' | 'canRejoin' | 'isDiskOutdated'>;

export interface MemberOptions extends PassedOptions, CoreOptions {
  readonly connect: (hooks: TransportHooks) => MemberTransport;
  /** The members' node IDs and addresses as of the snapshot on disk. */
  readonly roster: Roster;
  readonly metrics: RaftMetrics;
}

/** The number of Ready batches to process before yielding to the event loop. */
const readiesPerTurn = 16;
const leaderlessTimeoutsMax = 5;
/** A peer is reported as silent after this many election timeouts, which exceeds the longest gap between its pre-votes. */
const silentTimeoutsMin = 15;

/**
 * The event loop around the pure Raft core. Ticks, messages, proposals and completed writes are fed to the core, and `#turn`
 * performs the resulting effects. Only the disk and the network are asynchronous; their results are fed back to the core.
 */
export class Member implements RaftNode {
  readonly service: Implementation<'RaftTransport'>;
  readonly #options: MemberOptions;
  readonly #core: RawNode;
  readonly #replica: Replica;
  readonly #writer: Writer;
  readonly #transport: MemberTransport;
  readonly #outbox: Outbox;
  readonly #snapshotter: Snapshotter;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  readonly #membership: Membership;
  readonly #leaderWatch: LeaderWatch;
  readonly #liveness: Liveness;
  readonly #stepAside: StepAside;
  readonly #followers: Followers;
  readonly #waits = new Waits();
  readonly #listeners = new Set<(leadership: Leadership) => void>();
  readonly #memberChanges = new Notifier();
  readonly #ticker: Ticker;
  readonly #history: HistoryCheck;
  /** The leadership last reported to listeners. */
  #reported: Leadership | undefined;
  #isTurnDue = false;
  #isInTurn = false;
  #ticksWithoutLead = 0;
  #ticksWithoutLeader = 0;
  #refusal: string | undefined;
  #ending: Promise<void> | undefined;
  /** The reason why this member stopped. */
  #ended: AppError | undefined;

  constructor(options: MemberOptions) {
    const { disk, clock, tuning, stateMachine, roster } = options;
    this.#options = options;
    this.#core = createCore(
      options,
      (receiver) => this.#findSnapshotFor(receiver),
      () => this.#history.mayCampaign && this.#stepAside.mayCampaign(this.#ticksWithoutLeader),
    );
    this.#ticker = new Ticker(clock, tuning.tickMs, () => this.#orFail(() => this.#tick()));
    this.#replica = new Replica(stateMachine, (disk.latest?.snapshot ?? emptySnapshot).metadata, roster);
    this.#liveness = new Liveness(
      clock,
      () => this.#ticker.countedMs,
      this.#options.metrics.roundTripSeconds,
      (id) => this.#find(id)?.nodeId ?? String(id),
    );
    this.#writer = this.#createWriter();
    this.#followers = new Followers(this.#core, (id) => this.#isReachable(id), tuning.electionTicks);
    this.#stepAside = new StepAside({ ...options, core: this.#core, writer: this.#writer, followers: this.#followers });
    this.#snapshotter = this.#createSnapshotter();
    this.#proposals = new Proposals(this.#core, () => this.#leader(), tuning.proposalBytesMax);
    this.#reads = this.#createReads();
    this.#leaderWatch = new LeaderWatch(this.#core, tuning.electionTicks);
    this.#membership = this.#createMembership();
    this.#transport = options.connect(this.#createHooks());
    this.#outbox = this.#createOutbox();
    this.#history = this.#createHistoryCheck();
    this.service = this.#transport.service;
    this.#schedule();
  }

  /**
   * Returns the latest snapshot if its membership includes the receiver. Otherwise requests a new snapshot, because a new member ignores
   * snapshots from before it joined.
   */
  #findSnapshotFor(receiver: number): Snapshot | undefined {
    const latest = this.#options.disk.latest?.snapshot;
    if (latest !== undefined && allIds(latest.metadata.confState).has(receiver)) return latest;
    this.#snapshotter.request();
    return undefined;
  }

  #createWriter(): Writer {
    return new Writer({
      disk: this.#options.disk,
      onSynced: (durationMs) => {
        this.#options.metrics.syncSeconds.observe(durationMs / 1000);
        // Count the sync time as a delay, which lengthens the election timeout on a slow disk. An election waits for two syncs in a row.
        this.#ticker.health.noteDelay(durationMs);
      },
      onDone: (messages) => this.#finishWrites(messages),
      onFailure: (error) => this.#fail('failed to write the log', error),
    });
  }

  #createOutbox(): Outbox {
    return new Outbox({
      isSpare: (message) => this.#core.isSpare(message),
      send: (message) => {
        if (!this.#history.trusts(message.to)) return;
        this.#liveness.noteSent(message);
        this.#transport.send(message);
      },
      flush: () => this.#transport.flush(),
    });
  }

  #createSnapshotter(): Snapshotter {
    const { tuning } = this.#options;
    return new Snapshotter({
      ...this.#options,
      kept: { entries: tuning.entriesKept, bytes: tuning.snapshotLogBytes },
      logBytes: tuning.snapshotLogBytes,
      describe: () => this.#replica.describe(),
    });
  }

  #createReads(): Reads {
    const { clock, tuning } = this.#options;
    return new Reads({
      core: this.#core,
      applied: () => this.#replica.index,
      timeoutTicks: 3 * tuning.electionTicks,
      run: Math.floor(clock.random() * 2 ** 32),
    });
  }

  #createMembership(): Membership {
    return new Membership({
      core: this.#core,
      roster: () => this.#replica.roster,
      find: (raftId) => this.#find(raftId),
      isReachable: (raftId) => this.#isReachable(raftId) && !this.#followers.isStalled(raftId),
      transfer: (raftId, signal) => this.transferLeader(raftId, signal),
      notLeader: () => this.#notLeader(),
      onWork: () => this.#schedule(),
      timeoutTicks: 2 * this.#options.tuning.electionTicks,
    });
  }

  #createHistoryCheck(): HistoryCheck {
    return new HistoryCheck({
      ...this.#options,
      core: this.#core,
      replica: this.#replica,
      epoch: this.#options.self.epoch,
      electionTicks: this.#options.tuning.electionTicks,
      find: (raftId) => this.#find(raftId),
      ask: (peer) => this.#transport.askHistory(peer),
      onBehind: (managers) => {
        if (this.#ended !== undefined) return;
        this.#end(new AppError('unavailable', "this manager's disk is outdated; try another one")).catch(
          () => undefined,
        );
        this.#options.onLogLost?.(managers);
      },
    });
  }

  #createHooks(): TransportHooks {
    return {
      roster: () => this.#replica.roster,
      countedMs: () => this.#ticker.countedMs,
      step: (message) => this.#step(message),
      onGreeting: (peer, epoch) => this.#history.noteGreeting(peer, epoch),
      describeHistory: (askerId) => this.#history.describe(askerId),
      onBatchEnd: () => this.#turn(),
      hasCommitted: (index) => index <= this.#core.committed,
      add: (node, signal) => this.#membership.add(node, signal),
      onStreamLost: (raftId) => {
        this.#liveness.noteGone(raftId);
        this.#leaderWatch.noteLost(raftId);
      },
      onRefused: (reason) => (this.#refusal = reason),
      onLost: (raftId) => {
        this.#liveness.noteLost(raftId);
        this.#core.reportUnreachable(raftId);
      },
      onSnapshotSent: (raftId, result) => {
        this.#core.reportSnapshot(raftId, result);
        this.#schedule();
      },
      // Replace a damaged snapshot file by taking a new snapshot of the in-memory state, which is intact.
      onSnapshotDamaged: () => this.#snapshotter.request(),
    };
  }

  get raftId(): number {
    return this.#core.id;
  }

  // Schedules a turn of the Raft loop, unless one is already scheduled.

  #schedule(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#options.clock.soon(() => {
      this.#isTurnDue = false;
      this.#turn();
    });
  }

  #turn(): void {
    // Ignore a nested call, because the running turn picks up any new work before it ends.
    if (this.#ended !== undefined || this.#isInTurn) return;
    this.#isInTurn = true;
    this.#orFail(() => {
      for (let count = 0; this.#takeRequests(); count += 1) {
        if (count === readiesPerTurn) {
          this.#schedule();
          break;
        }
        this.#handleReady(this.#core.ready());
      }
      this.#notifyLeadership();
      this.#waits.check();
    });
    this.#isInTurn = false;
  }

  /**
   * Runs an action and stops this member if it throws. Any call into the core may read the disk and find corruption, which must fail the
   * member rather than the caller.
   */
  #orFail<Result>(action: () => Result): Result | undefined {
    try {
      return action();
    } catch (error) {
      this.#fail('internal error', error);
      return undefined;
    }
  }

  /** Passes pending proposals and reads to the core. Returns whether the core has a `Ready` to process. */
  #takeRequests(): boolean {
    this.#proposals.flush();
    this.#reads.flush();
    return this.#core.hasReady();
  }

  #handleReady({ messages, readStates }: Ready): void {
    const isForOthers = ({ to }: Message): boolean => to !== appendThread && to !== applyThread;
    for (const message of messages) if (isForOthers(message)) this.#outbox.send(message);
    // Send first, so that followers write in parallel with this member.
    this.#outbox.flush();
    for (const message of messages) {
      if (message.to === appendThread) this.#writer.push(message);
      else if (message.to === applyThread) this.#apply(message);
    }
    this.#reads.confirm(readStates);
  }

  #apply({ entries, responses }: Message): void {
    const before = this.#replica.roster;
    this.#replica.apply(this.#core, entries);
    if (this.#replica.roster !== before) this.#notifyMembers();
    this.#proposals.noteApplied(entries);
    for (const entry of entries) this.#membership.noteApplied(entry);
    this.#deliver(responses);
    this.#reads.release();
    this.#snapshotter.noteApplied(entryDataBytes(entries), entries.length);
  }

  /**
   * Handles log writes that have become durable. A snapshot write is never batched with others, and the snapshot is restored before it is
   * acknowledged.
   */
  #finishWrites(messages: readonly Message[]): void | Promise<void> {
    const index = messages[0]?.snapshot?.metadata.index;
    if (index === undefined) return this.#acknowledgeWrites(messages);
    return this.#restore(index).then(() => this.#acknowledgeWrites(messages));
  }

  /** Delivers the responses that waited for these writes, including those to this member. */
  #acknowledgeWrites(messages: readonly Message[]): void {
    for (const { responses } of messages) this.#deliver(responses);
    // Flush now, because the commit waits for these responses.
    this.#outbox.flush();
    this.#turn();
  }

  async #restore(index: number): Promise<void> {
    const { disk } = this.#options;
    if (disk.latest?.snapshot.metadata.index !== index) throw new Error(`the snapshot at ${index} is not on disk`);
    await this.#replica.restore(disk);
    // Fail the pending proposals, because entries that the snapshot covers are not applied individually and their outcome is unknown.
    this.#proposals.giveUp();
    this.#notifyMembers();
    this.#options.metrics.snapshots.inc({ event: 'restored' });
    this.#options.log.info({ index }, 'restored a Raft snapshot');
  }

  #deliver(responses: readonly Message[]): void {
    for (const response of responses) {
      if (response.to === this.#core.id) this.#core.stepStorageResponse(response);
      else this.#outbox.send(response);
    }
  }

  /** Passes a peer's message to the core. The resulting effects are processed when the transport finishes its batch of messages. */
  #step(message: Message): StepResult {
    if (this.#ended !== undefined) return 'ignored';
    const result = this.#orFail(() => this.#history.step(message)) ?? 'ignored';
    this.#refusal = undefined;
    this.#liveness.noteReceived(message);
    // A member that asks its leader for a vote does not follow it, and is of no use to the quorum.
    if (message.type === 'preVote' && this.#core.role === 'leader') this.#liveness.noteGone(message.from);
    this.#orFail(() => this.#leaderWatch.noteHeard(message));
    this.#transport.noteHeard(message.from);
    return result;
  }

  #tick(): void {
    this.#history.tick();
    if (this.#replica.isOnlyVoter(this.raftId)) this.#leadAlone();
    this.#leaderWatch.tick();
    const { slowdown } = this.#ticker.health;
    this.#core.tick(Math.max(slowdown, this.#options.stateMachine.slowdown?.() ?? 1));
    this.#reads.tick(slowdown);
    this.#membership.tick();
    this.#waits.tick();
    this.#forgetProposals();
    this.#greet();
    this.#writer.tick();
    this.#stepAside.tick();
    this.#followers.tick(this.#core.committed);
    this.#turn();
  }

  /** Starts an election at once on the cluster's only voter, which need not wait for the election timeout. */
  #leadAlone(): void {
    if (this.#core.role === 'follower' && this.#replica.index === this.#core.committed) this.#core.campaign();
  }

  /**
   * Fails the pending proposals two election timeouts after leadership is lost. Their entries are usually committed or overwritten before
   * that, and otherwise their outcome is unknown.
   */
  #forgetProposals(): void {
    const { tuning } = this.#options;
    this.#ticksWithoutLead = this.#core.role === 'leader' ? 0 : this.#ticksWithoutLead + 1;
    if (this.#ticksWithoutLead > 2 * tuning.electionTicks) this.#proposals.giveUp();
  }

  /**
   * Contacts the peers once per election timeout while there is no reachable leader. Only voters send vote requests, so without this
   * greeting, peers would not learn a learner's new address, and a member that has applied its own removal would never be told to leave.
   */
  #greet(): void {
    const { leader } = this.#core;
    const isLed = leader !== noNode && this.#isReachable(leader);
    this.#ticksWithoutLeader = isLed ? 0 : this.#ticksWithoutLeader + 1;
    if (this.#ticksWithoutLeader % this.#options.tuning.electionTicks === 1) this.#transport.greet();
  }

  /**
   * Whether this member may need log entries from a peer that it does not know as a manager. That is so if the peer is the leader, or if
   * this member has had no leader for longer than an election takes and may have missed that the peer joined.
   */
  mayNeedLogOf(raftId: number): boolean {
    const ticksMax = leaderlessTimeoutsMax * this.#options.tuning.electionTicks;
    return this.#core.leader === raftId || this.#ticksWithoutLeader > ticksMax;
  }

  /** Called when the Raft log's disk becomes full or has space again. While it is full, proposals are rejected. */
  noteDiskFull(isFull: boolean): void {
    this.#stepAside.noteDiskFull(isFull);
    if (isFull) this.#proposals.rejectWaiting(this.#noSpace());
  }

  #find(raftId: number): RaftPeer | undefined {
    return this.#transport.find(raftId);
  }

  #leader(): RaftPeer | undefined {
    return this.#core.leader === noNode ? undefined : this.#find(this.#core.leader);
  }

  #notLeader(): NotLeaderError {
    return notLeaderError(this.#leader());
  }

  #noSpace(): AppError {
    return new AppError('exhausted', `no space left on the disk of manager ${this.#options.self.nodeId}`);
  }

  #isReachable(raftId: number): boolean {
    const { tickMs, electionTicks } = this.#options.tuning;
    return raftId === this.#core.id || this.#liveness.isHeard(raftId, tickMs * electionTicks);
  }

  #leadership(): Leadership {
    const { role, term } = this.#core;
    // A new leader is ready once it has applied an entry of its own term, and with it all earlier ones.
    return { term, leading: role === 'leader' && this.#replica.term === term, leader: this.#leader() };
  }

  #notifyLeadership(): void {
    const leadership = this.#leadership();
    const { term, leading, leader } = leadership;
    // Compare the fields one by one instead of building a key, because this runs in every turn of the loop.
    const reported = this.#reported;
    const isKnown =
      reported?.term === term && reported.leading === leading && reported.leader?.raftId === leader?.raftId;
    if (isKnown && reported.leader?.address === leader?.address) return;
    this.#reported = leadership;
    for (const listener of this.#listeners) listener(leadership);
  }

  onLeaderChange(listener: (leadership: Leadership) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #notifyMembers(): void {
    this.#transport.noteRoster(this.#replica.roster);
    this.#memberChanges.notify();
  }

  onMembersChange(listener: () => void): () => void {
    return this.#memberChanges.subscribe(listener);
  }

  async transferLeader(raftId?: number, signal?: AbortSignal): Promise<void> {
    this.#checkAlive();
    if (this.#core.role !== 'leader') throw this.#notLeader();
    const target = raftId ?? this.#followers.successor();
    if (target === undefined) throw new AppError('failedPrecondition', 'no other manager can become leader');
    if (this.#core.transferLeader(target) !== 'accepted') {
      throw new AppError(
        'failedPrecondition',
        `manager ${this.#find(target)?.nodeId ?? target} cannot become leader now`,
      );
    }
    this.#schedule();
    const isOver = (): boolean => this.#core.role !== 'leader' && this.#core.leader !== noNode;
    const error = new AppError('unavailable', 'leadership transfer timed out');
    await this.#waits.until(isOver, 2 * this.#options.tuning.electionTicks, error, signal);
  }

  #checkAlive(): void {
    if (this.#ended !== undefined) throw this.#ended;
  }

  async propose(data: Uint8Array, signal?: AbortSignal): Promise<Proposed> {
    this.#checkAlive();
    if (this.#stepAside.isDiskFull && this.#core.role === 'leader') throw this.#noSpace();
    const stopTimer = this.#options.metrics.proposalSeconds.startTimer();
    // If no proposal is in flight, run the turn in a microtask, which batches only the proposals that arrived in the same packet.
    if (this.#proposals.count === 0) queueMicrotask(() => this.#turn());
    else this.#schedule();
    const place = await this.#proposals.add(data, signal);
    stopTimer();
    return place;
  }

  async linearizableRead(signal?: AbortSignal): Promise<void> {
    this.#checkAlive();
    this.#schedule();
    await this.#reads.add(signal);
  }

  async confirmTerm(term: number): Promise<boolean> {
    this.#checkAlive();
    this.#schedule();
    await this.#reads.addRound();
    return this.#core.term === term;
  }

  async remove(raftId: number, options: { force?: boolean; signal?: AbortSignal } = {}): Promise<void> {
    this.#checkAlive();
    await this.#membership.remove(raftId, options.force ?? false, options.signal);
  }

  async snapshot(): Promise<void> {
    this.#checkAlive();
    await this.#snapshotter.take();
  }

  async useKey(key: string): Promise<void> {
    this.#checkAlive();
    await this.#options.disk.useKey(key);
  }

  status(): RaftStatus {
    const { tickMs, electionTicks } = this.#options.tuning;
    const limitMs = silentTimeoutsMin * electionTicks * tickMs;
    const isSilent = (raftId: number): boolean => raftId !== this.raftId && this.#liveness.silentMs(raftId) > limitMs;
    return describeStatus({
      self: this.#options.self,
      core: this.#core.status(),
      leadership: this.#leadership(),
      roster: this.#replica.roster,
      applied: this.#replica.index,
      snapshotIndex: this.#options.disk.latest?.snapshot.metadata.index ?? 0,
      isDiskFull: this.#stepAside.isDiskFull,
      canWrite: this.#stepAside.canWrite,
      isStalled: (raftId) => this.#followers.isStalled(raftId),
      refusal: this.#history.refusal ?? this.#refusal,
      silentMs: (raftId) => this.#liveness.silentMs(raftId),
      hasForked: (raftId) => this.#history.hasForked(raftId),
      isSilent: this.#ticksWithoutLeader * tickMs > limitMs ? isSilent : undefined,
      isReachable: (raftId) => this.#isReachable(raftId),
    });
  }

  async stop({ handOver = true }: { handOver?: boolean } = {}): Promise<void> {
    if (handOver && this.#core.role === 'leader') await this.transferLeader().catch(() => undefined);
    await this.#end(new AppError('unavailable', 'this manager is stopping; try another one'));
  }

  /** Stops the member, because its state can no longer be trusted. */
  #fail(what: string, cause: unknown): void {
    if (this.#ended !== undefined) return;
    const error = new AppError('internal', `Raft has stopped on this manager: ${what}`, cause);
    this.#options.log.error({ err: cause }, error.message);
    this.#end(error).catch(() => undefined);
    this.#options.onFailure(error);
  }

  async #end(reason: AppError): Promise<void> {
    this.#ended ??= reason;
    this.#ticker.stop();
    this.#outbox.stop();
    for (const part of [this.#proposals, this.#reads, this.#membership, this.#waits]) part.rejectAll(this.#ended);
    this.#ending ??= this.#close();
    await this.#ending;
  }

  async #close(): Promise<void> {
    const { disk } = this.#options;
    await this.#transport.stop();
    disk.stopWaiting();
    await this.#writer.drain();
    await this.#snapshotter.drain();
    await disk.close();
  }
}
