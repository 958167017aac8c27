import type { HistoryTimeline } from '../../../proto/gen/tallship/v1/HistoryTimeline.ts';
import type { RaftHistory } from '../../../proto/gen/tallship/v1/RaftHistory.ts';
import { noNode, type Message, type RawNode, type StepResult } from '../core/index.ts';
import type { HistoryAnswer } from '../ports.ts';
import type { Replica } from '../replica.ts';
import type { RaftOptions, RaftPeer } from '../types.ts';
import { haveForked } from './forks.ts';
import { covers, RestoreGuard, type LogEnd } from './restore-guard.ts';

export interface HistoryCheckOptions extends Pick<
  RaftOptions,
  'isDiskOutdated' | 'canRejoin' | 'stateMachine' | 'log'
> {
  readonly core: RawNode;
  readonly replica: Replica;
  readonly epoch: number;
  readonly electionTicks: number;
  readonly find: (raftId: number) => RaftPeer | undefined;
  readonly ask: (peer: RaftPeer) => Promise<HistoryAnswer>;
  /** Called when this member's history is behind, with the addresses of the managers through which it can rejoin. */
  readonly onBehind: (managers: readonly string[]) => void;
}

const askPeriodTicks = 5;
/** How long a sole voter waits after a boot. Its peers, if it has any, connect at least once per election timeout. */
const listeningTimeouts = 2;

/**
 * Compares this member's history with those of its peers, because any disk may have been restored from an earlier time. The README's
 * section "Restored disks" has the rules and their limits.
 */
export class HistoryCheck {
  readonly #options: HistoryCheckOptions;
  /** Set from a boot until this member has caught up with a leader. */
  #guard: RestoreGuard | undefined;
  /** Whether the entries that were committed at the start are applied, so that this member knows who votes. */
  #isLoaded = false;
  /**
   * Set if this member started as the sole voter, until it shares the vote with a peer that it trusts. The fields describe its log at the
   * start. `highestId` is known once all of that log is applied.
   */
  #alone: { readonly lastIndex: number; highestId?: number } | undefined;
  /** The peers that other peers have named, which this disk may not know. */
  readonly #named = new Map<number, RaftPeer>();
  readonly #asking = new Set<number>();
  readonly #asked = new Set<number>();
  readonly #answered = new Set<number>();
  /** The end of the log of each voter that still answers. A voter that is gone must not block elections. */
  readonly #logEnds = new Map<number, LogEnd>();
  /** The term whose leader counts on entries that this log has lost. */
  #lostTerm = 0;
  /** The latest leader that lacks entries which this member has committed. */
  #diverged: { readonly raftId: number; readonly term: number } | undefined;
  /** The peers whose state has forked from this member's. They are asked again, because a peer may give up its state. */
  readonly #forked = new Set<number>();
  /** The other member that this one has last followed. */
  #followed = noNode;
  #ticks = 0;

  constructor(options: HistoryCheckOptions) {
    const { isDiskOutdated, core, find } = options;
    this.#options = options;
    this.#guard =
      isDiskOutdated &&
      new RestoreGuard({
        isDiskOutdated,
        otherVoters: () => this.#voters().filter((id) => id !== core.id),
        find,
        logEnd: () => this.#logEnd(),
      });
  }

  /** Why this member follows no leader, if another member's history has diverged from its own. */
  get refusal(): string | undefined {
    const raftId = this.#diverged?.raftId ?? this.#findNeededFork();
    const peer = raftId === undefined ? undefined : this.#options.find(raftId);
    if (peer === undefined) return undefined;
    return (
      `the manager at ${peer.address} lacks changes that this manager has committed, as after a restore of a disk: ` +
      `run \`tsctl cluster recover --force\` here to keep this manager's state, or \`tsctl cluster reconnect ${peer.address}\` to give it up`
    );
  }

  /** Whether this member may start an election. A sole voter needs no messages to win one, so filtering them is not enough. */
  get mayCampaign(): boolean {
    const { core, replica, electionTicks } = this.#options;
    if (!replica.isOnlyVoter(core.id)) return true;
    return this.#isSoleVoter() && (this.#guard === undefined || this.#ticks > listeningTimeouts * electionTicks);
  }

  tick(): void {
    const { core, replica } = this.#options;
    this.#ticks += 1;
    if (core.role === 'leader' && replica.term === core.term) this.#guard = undefined;
    if (!this.#hasLoaded() || this.#ticks % askPeriodTicks !== 1) return;
    for (const raftId of this.#peers()) if (this.#guard !== undefined || this.#mayHaveForked(raftId)) this.#ask(raftId);
    if (core.role !== 'leader') this.#guard?.askPeers();
  }

  /** Passes a peer's message to the core, unless one of the two histories is in doubt. */
  step(message: Message): StepResult {
    const { core, replica, log } = this.#options;
    if (!this.#admits(message)) return core.findFault(message) ?? 'ignored';
    const result = core.step(message);
    const { type, from, term } = message;
    if (core.leader === from) this.#followed = from;
    if (result === 'diverged') {
      this.#diverged = { raftId: from, term };
      log.error(this.refusal);
    }
    if (type !== 'heartbeat') return result;
    if (result === 'beyondLog') {
      this.#lostTerm = term;
      this.#ask(from);
    }
    // Once a leader's heartbeat is accepted and an entry of its term is applied, the log has all entries of earlier terms, and everything
    // that this leader has recorded it as having.
    if (result === 'accepted' && replica.term === term) this.#guard = this.#diverged = undefined;
    return result;
  }

  /** Whether messages may be exchanged with a peer. A member that started as the sole voter may have written a history of its own. */
  trusts(raftId: number): boolean {
    if (!this.#isUnchecked(raftId) && !this.#isStranger(raftId)) return true;
    this.#ask(raftId);
    return false;
  }

  /** Called when a manager of this cluster connects, even if it is then refused. Its epoch is this member's, or a higher one. */
  noteGreeting(peer: RaftPeer, epoch: number): void {
    if (!this.#hasLoaded()) return;
    if (epoch !== this.#options.epoch) void this.#options.ask(peer).then((answer) => this.#compareEpochs(peer, answer));
    else if (this.#isStranger(peer.raftId) || this.#timelines().length > 0) this.#ask(peer.raftId, peer);
  }

  /** This member's answer to a peer's question. */
  describe(askerId: number): RaftHistory {
    const { core, replica, epoch } = this.#options;
    const match = core.status().members.find(({ id }) => id === askerId)?.match ?? 0;
    const positionOf = (index: number): LogEnd => ({ index, logTerm: core.termAt(index) ?? 0 });
    return {
      raftId: core.id,
      epoch,
      term: core.term,
      end: this.#logEnd(),
      commit: positionOf(core.committed),
      acknowledged: positionOf(core.role === 'leader' ? match : 0),
      members: [...replica.roster.members.values()],
      voters: [...this.#voters()],
      timelines: this.#hasLoaded() ? [...this.#timelines()] : [],
      hasDiverged: this.refusal !== undefined,
    };
  }

  hasForked(raftId: number): boolean {
    return this.#forked.has(raftId);
  }

  #timelines(): readonly HistoryTimeline[] {
    return this.#options.stateMachine.timelines?.() ?? [];
  }

  /** A voter that has forked, unless the voters that have not are a quorum. */
  #findNeededFork(): number | undefined {
    if (this.#forked.size === 0) return undefined;
    const forked = this.#voters().filter((id) => this.#forked.has(id));
    return 2 * forked.length >= this.#voters().length ? forked[0] : undefined;
  }

  #mayHaveForked(raftId: number): boolean {
    return this.#forked.has(raftId) || (!this.#answered.has(raftId) && this.#timelines().length > 0);
  }

  #hasLoaded(): boolean {
    const { core, replica } = this.#options;
    if (this.#isLoaded || replica.index < core.committed) return this.#isLoaded;
    this.#isLoaded = true;
    if (replica.isOnlyVoter(core.id)) this.#alone = { lastIndex: core.lastIndex };
    return true;
  }

  /** Whether this member started as the sole voter, and has not yet compared histories with this member of that time. */
  #isUnchecked(raftId: number): boolean {
    const { core, replica } = this.#options;
    const alone = this.#alone;
    if (alone === undefined) return false;
    if (replica.index >= alone.lastIndex) alone.highestId ??= replica.roster.highestId;
    const isUnchecked = (id: number): boolean => id <= (alone.highestId ?? Infinity) && !this.#answered.has(id);
    // Once another voter may lead, a peer's entries can come from that voter, and prove nothing about this disk.
    if (this.#voters().some((id) => id !== core.id && !isUnchecked(id))) this.#alone = undefined;
    return this.#alone !== undefined && isUnchecked(raftId);
  }

  /** Whether the peer has a Raft ID that only this member, as the sole voter, could have assigned, and has not. */
  #isStranger(raftId: number): boolean {
    return raftId > this.#options.replica.roster.highestId && this.#isSoleVoter();
  }

  /** A first member that catches up from an empty log passes through its time alone. Its leader then shows that this time is over. */
  #isSoleVoter(): boolean {
    const { core, replica } = this.#options;
    const { members, highestId } = replica.roster;
    return replica.isOnlyVoter(core.id) && this.#followed <= highestId && !members.has(this.#followed);
  }

  #admits(message: Message): boolean {
    const { type, from, term, index, logTerm } = message;
    if (!this.#hasLoaded() || !this.trusts(from)) return false;
    if (this.#diverged?.raftId === from && this.#diverged.term === term) return false;
    // Do not even reject the entries of a leader that counts on lost ones. It would resend them forever, and count this member as active.
    if (term === this.#lostTerm && (type === 'append' || type === 'snapshot')) return false;
    if (this.#guard === undefined && !this.#mayHaveForked(from)) return true;
    if (!this.#answered.has(from) && !this.#forked.has(from)) this.#ask(from);
    const isGuardOpen = this.#guard?.admits(message) === true && !this.#forked.has(from);
    if (!isGuardOpen || !this.#answered.has(from) || !this.#peers().isSubsetOf(this.#asked)) return false;
    // The heartbeat's commit index may refer to entries that this log had replaced before it was restored.
    if (term === this.#lostTerm && type === 'heartbeat') return false;
    const isRequest = type === 'preVote' || type === 'vote';
    if (!isRequest && type !== 'preVoteResponse' && type !== 'voteResponse') return true;
    const candidate = isRequest ? { index, logTerm } : this.#logEnd();
    return this.#logEnds.values().every((end) => covers(candidate, end));
  }

  #ask(raftId: number, peer = this.#options.find(raftId) ?? this.#named.get(raftId)): void {
    if (peer === undefined || this.#asking.has(raftId)) return;
    this.#asking.add(raftId);
    void this.#options.ask(peer).then((answer) => {
      this.#asking.delete(raftId);
      this.#asked.add(raftId);
      this.#logEnds.delete(raftId);
      if (answer === 'unsupported') this.#noteOldPeer(peer);
      else if (answer?.epoch === this.#options.epoch) this.#compare(peer, answer);
    });
  }

  /**
   * Gives way to a peer whose history has ended this member's epoch, and in which this host is a member all the same. The host has then
   * been in the later epoch, so this disk is from before. A cluster that was split off has removed this host, and one from another
   * recovery has never been in this epoch.
   */
  #compareEpochs({ address }: RaftPeer, history: HistoryAnswer): void {
    const { core, epoch, find, onBehind } = this.#options;
    if (typeof history !== 'object' || history.epoch === epoch) return;
    const self = find(core.id);
    const others = history.members.filter((one) => one.nodeId !== self?.nodeId && one.address !== self?.address);
    if (others.length < history.members.length && history.timelines.some((one) => one.epoch === epoch))
      onBehind([...new Set([address, ...others.map((one) => one.address)])]);
  }

  /** Judges by this member's own disk, because a peer of an earlier release does not tell its history. */
  #noteOldPeer({ raftId, address }: RaftPeer): void {
    const { core, onBehind } = this.#options;
    if (this.#isUnassigned(raftId)) return onBehind([address]);
    if (this.#lostTerm === core.term && this.#isSpare(this.#voters())) return onBehind([address]);
    this.#answered.add(raftId);
  }

  #compare({ raftId, address }: RaftPeer, history: RaftHistory): void {
    const { core, replica, onBehind, log } = this.#options;
    const { term, end, acknowledged, members, voters } = history;
    const others = members.filter((member) => member.raftId !== core.id && member.raftId !== raftId);
    if (term >= core.term && !this.#has(acknowledged)) this.#lostTerm = term;
    const mustRejoin = term === this.#lostTerm && acknowledged.index > 0 && this.#isSpare(voters);
    if (mustRejoin || this.#hasMissed(raftId, history)) return onBehind([address, ...others.map((one) => one.address)]);
    if (haveForked(this.#timelines(), history.timelines)) {
      if (!this.#forked.has(raftId)) log.error(`the state of the manager at ${address} has forked from this manager's`);
      this.#forked.add(raftId);
      return;
    }
    this.#forked.delete(raftId);
    if (this.#guard !== undefined) {
      // This member may have voted in the peer's term, or in an earlier one, and forgotten it.
      if (!this.#answered.has(raftId)) core.abstain(term);
      for (const member of others) this.#named.set(member.raftId, member);
      // A learner or a removed member cannot be elected, so its uncommitted entries must not block an election.
      const { members: known, highestId } = replica.roster;
      const mayLead = voters.includes(raftId) && (known.has(raftId) || raftId > highestId);
      if (mayLead) this.#logEnds.set(raftId, end);
    }
    this.#answered.add(raftId);
  }

  /** Whether a peer has committed something that needed this member as the sole voter, and that this member does not have. */
  #hasMissed(raftId: number, { commit, voters }: RaftHistory): boolean {
    const { core, replica } = this.#options;
    if (this.#isUnassigned(raftId)) return true;
    if (!this.#isUnchecked(raftId)) return false;
    // The peer has received nothing from this process, so all that it has committed must have been on this disk at the start.
    if (commit.index > (this.#alone?.lastIndex ?? Infinity) || !this.#has(commit)) return true;
    // Two histories can have entries of the same index and term. Their members still differ, because a voter never becomes a learner.
    const { learners } = core.status().confState;
    return replica.index >= commit.index && voters.some((id) => learners.includes(id));
  }

  /** Whether no entry of this sole voter's log has assigned the peer's Raft ID. */
  #isUnassigned(raftId: number): boolean {
    const { core, replica } = this.#options;
    return this.#isStranger(raftId) && replica.index >= (this.#alone?.lastIndex ?? core.lastIndex);
  }

  /**
   * Whether the leader can take this member back under a new Raft ID. The other of two voters needs this one for its quorum. It steps down
   * instead, and resends its log after the election.
   */
  #isSpare(voters: readonly number[]): boolean {
    const { core, canRejoin } = this.#options;
    return (voters.length > 2 || !voters.includes(core.id)) && (canRejoin?.() ?? true);
  }

  /** Whether this log has the entry. A compacted entry, here or on the peer, has no term to compare. */
  #has({ index, logTerm }: LogEnd): boolean {
    const { core } = this.#options;
    return index <= core.lastIndex && (logTerm === 0 || (core.termAt(index) ?? logTerm) === logTerm);
  }

  #peers(): ReadonlySet<number> {
    const { core, replica } = this.#options;
    return new Set([...replica.roster.members.keys(), ...this.#named.keys()].filter((id) => id !== core.id));
  }

  #voters(): readonly number[] {
    return this.#options.core.status().confState.voters;
  }

  #logEnd(): LogEnd {
    return { index: this.#options.core.lastIndex, logTerm: this.#options.core.lastTerm };
  }
}
