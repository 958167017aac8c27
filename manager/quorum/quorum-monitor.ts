import { Notifier, Reconciler, sleep, untilAborted, type Clock, type Log } from '../../proto/base/index.ts';
import type { LeaderlessPeriod } from '../../proto/gen/tallship/v1/LeaderlessPeriod.ts';
import { NotLeaderError, toAppError } from '../../proto/rpc/index.ts';
import type { RaftNode, RaftPeer } from '../raft/index.ts';

/** How long a peer has to answer a probe. With the two seconds that Raft may take to miss its leader, a verdict takes four seconds. */
export const probeTimeoutMs = 2000;
const probePauseMs = 250;
/** How long a majority may answer without electing a leader before that counts as an outage. */
const electionMsMax = 15_000;
const stampPeriodMs = 3000;

/** Keeps the time at which this manager last had a leader, across a restart of its process or host. */
export interface LeaderStamp {
  readonly initialMs: number | undefined;
  write(atMs: number): Promise<void>;
}

export interface QuorumMonitorOptions {
  readonly raft: Pick<RaftNode, 'status' | 'onLeaderChange' | 'confirmTerm'>;
  /** Calls `GetLeaderlessPeriod` on a peer, and gives up after `probeTimeoutMs`. */
  readonly ask: (peer: RaftPeer, signal: AbortSignal) => Promise<LeaderlessPeriod>;
  readonly stamp: LeaderStamp;
  readonly clock: Clock;
  readonly log: Log;
}

/** A manager's finding that it has no leader, and that no election is about to change that. */
export interface QuorumLoss {
  /** When the manager last had a leader, if it knows. */
  readonly sinceMs: number | undefined;
  readonly voterIds: readonly string[];
  /** The node IDs of the voters that do not answer. They may be a minority, if the others fail to elect a leader. */
  readonly silentIds: readonly string[];
}

interface Period {
  readonly sinceMs: number | undefined;
  /** When this process found that it has no leader. */
  readonly noticedAtMs: number;
  readonly hasRestarted: boolean;
  readonly silentIds: Set<string>;
  /** The latest time at which too few voters answered, or else `noticedAtMs`. */
  lackedMajorityAtMs: number;
}

/**
 * Tells a lost quorum from an election. While this manager has no leader, it probes the other voters: during an election a majority
 * answers, however long the election takes. It runs on every manager.
 */
export class QuorumMonitor {
  readonly #options: QuorumMonitorOptions;
  readonly #reconciler: Reconciler;
  readonly #losses = new Notifier<QuorumLoss>();
  readonly #unsubscribe: () => void;
  #leaderId: number | undefined;
  /** The current period without a leader, or else the latest one. */
  #period: Period;
  #loss: QuorumLoss | undefined;

  constructor(options: QuorumMonitorOptions) {
    const { raft, clock, stamp, log } = options;
    this.#options = options;
    this.#leaderId = raft.status().leader?.raftId;
    this.#period = this.#beginPeriod(stamp.initialMs, true);
    this.#reconciler = new Reconciler({
      reconcile: (signal) => (this.#leaderId === undefined ? this.#probe(signal) : this.#stamp()),
      clock,
      onError: (error) => log.warn({ err: error }, 'cannot record that this manager has a leader; retrying'),
    });
    this.#unsubscribe = raft.onLeaderChange(({ leader }) => {
      if (leader?.raftId === this.#leaderId) return;
      if (this.#leaderId !== undefined) this.#period = this.#beginPeriod(clock.now(), false);
      this.#leaderId = leader?.raftId;
      this.#loss = undefined;
      this.#reconciler.markDirty();
    });
    this.#reconciler.markDirty();
  }

  /** The loss of the quorum, while it lasts. */
  get loss(): QuorumLoss | undefined {
    return this.#loss;
  }

  /**
   * Waits until either a leader has confirmed its quorum, or the quorum is known to be lost, and returns the loss in the latter case.
   * Throws `noLeader` if an election outlasts Raft's limit for a read.
   */
  async awaitVerdict(signal: AbortSignal): Promise<QuorumLoss | undefined> {
    const { raft } = this.#options;
    // Leave a manager that its peers reject to the usual error, which says why they do.
    if (raft.status().refusal !== undefined) return undefined;
    if (this.#loss !== undefined) return this.#loss;
    const lost = Promise.withResolvers<QuorumLoss>();
    const unsubscribe = this.#losses.subscribe(lost.resolve);
    try {
      signal.throwIfAborted();
      // Do not wait until this manager has caught up, because its disk may hang while the leader can answer.
      const confirmed = untilAborted(raft.confirmTerm(raft.status().term), signal);
      return await Promise.race([lost.promise, confirmed.then(() => undefined)]);
    } catch {
      throw new NotLeaderError('the managers have no leader at the moment; try again');
    } finally {
      unsubscribe();
    }
  }

  period(): LeaderlessPeriod {
    const { sinceMs, hasRestarted, silentIds } = this.#period;
    const age = sinceMs !== undefined && { ageMs: Math.max(0, Math.round(this.#options.clock.now() - sinceMs)) };
    return { ...age, hasRestarted, silentNodeIds: [...silentIds] };
  }

  /** The latest leaderless periods of the other voters that answer. */
  async periodsOfPeers(signal: AbortSignal): Promise<LeaderlessPeriod[]> {
    const answers = await Promise.allSettled(this.#peers().map((peer) => this.#options.ask(peer, signal)));
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#reconciler.stop();
  }

  #beginPeriod(sinceMs: number | undefined, hasRestarted: boolean): Period {
    const nowMs = this.#options.clock.now();
    return { sinceMs, noticedAtMs: nowMs, hasRestarted, silentIds: new Set(), lackedMajorityAtMs: nowMs };
  }

  #peers(): RaftPeer[] {
    const { members, raftId } = this.#options.raft.status();
    return members.filter((member) => member.voter && member.raftId !== raftId);
  }

  async #stamp(): Promise<number> {
    await this.#options.stamp.write(this.#options.clock.now());
    return stampPeriodMs;
  }

  async #probe(signal: AbortSignal): Promise<number> {
    const { raft, clock } = this.#options;
    const period = this.#period;
    const [unanswered] = await Promise.all([
      this.#unansweredIds(signal),
      // Give no verdict sooner than a probe can time out, because a manager that restarts refuses connections for a moment.
      sleep(clock, Math.max(0, Math.min(probeTimeoutMs, period.noticedAtMs + probeTimeoutMs - clock.now())), signal),
    ]);
    if (period !== this.#period || this.#leaderId !== undefined) return probePauseMs;
    const voters = raft.status().members.filter(({ voter }) => voter);
    // A busy peer may be too slow for a new TLS connection, and still send Raft messages on the connection that it has.
    const silent = voters.filter(
      ({ nodeId, silentMs }) => unanswered.includes(nodeId) && silentMs >= probeTimeoutMs / 2,
    );
    const silentIds = silent.map(({ nodeId }) => nodeId);
    const lacksMajority = silent.length > 0 && silent.length >= voters.length / 2;
    if (lacksMajority) {
      period.lackedMajorityAtMs = clock.now();
      for (const id of silentIds) period.silentIds.add(id);
    }
    const isStuck = voters.length > 0 && clock.now() - period.lackedMajorityAtMs > electionMsMax;
    const voterIds = voters.map(({ nodeId }) => nodeId);
    this.#loss = lacksMajority || isStuck ? { sinceMs: period.sinceMs, voterIds, silentIds } : undefined;
    if (this.#loss !== undefined) this.#losses.notify(this.#loss);
    return probePauseMs;
  }

  async #unansweredIds(signal: AbortSignal): Promise<string[]> {
    // Count an error from the peer as an answer, such as `unsupported` from an older manager.
    const isSilence = (error: unknown): boolean => ['unavailable', 'timeout'].includes(toAppError(error).code);
    const probes = this.#peers().map((peer) =>
      this.#options.ask(peer, signal).then(
        () => [],
        (error: unknown) => (isSilence(error) ? [peer.nodeId] : []),
      ),
    );
    return (await untilAborted(Promise.all(probes), signal)).flat();
  }
}
