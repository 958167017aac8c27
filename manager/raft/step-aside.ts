import { Backoff, type Log } from '../../proto/base/index.ts';
import type { RawNode } from './core/index.ts';
import type { Followers } from './followers.ts';
import type { RaftTuning, StateMachine } from './types.ts';
import type { Writer } from './writer.ts';

export interface StepAsideOptions {
  readonly core: Pick<RawNode, 'role' | 'term' | 'committed' | 'lastIndex' | 'status' | 'propose' | 'transferLeader'>;
  readonly writer: Pick<Writer, 'busyTicks' | 'idleTicks' | 'probe'>;
  readonly followers: Pick<Followers, 'voters'>;
  /** Its `slowdown` lengthens the wait for a write, because an election costs more in a large cluster. */
  readonly stateMachine: Pick<StateMachine, 'slowdown'>;
  readonly tuning: Pick<Required<RaftTuning>, 'tickMs' | 'electionTicks'>;
  readonly log: Log;
}

/** An idle leader tests its disk after this many election timeouts without a write. */
const probeTimeouts = 2;
/** A write hangs after this many election timeouts. */
const hangTimeouts = 5;
/** A member that cannot write lets the others campaign first, for this many election timeouts. */
const deferredTimeouts = 2;
/**
 * How many entries in a row a quorum must commit before a leader steps aside. An election takes about as long as three commits, so it then
 * costs far less time than this leader has already lost, however slow the other disks are.
 */
const trialCommits = 10;
/** The pause after a transfer that has failed, as when all disks are full, in election timeouts. It doubles with each failure. */
const retryTimeouts = { first: 2, max: 60 } as const;

/** A leader's test of whether the cluster can write although this leader cannot. */
interface Trial {
  readonly term: number;
  readonly retries: Backoff;
  /** The index of the latest entry that the trial has proposed. */
  index: number;
  proposed: number;
  pauseMs: number;
}

/**
 * Transfers the leadership of a member that cannot write, once a quorum has shown that it can. Votes are writes too, so without that proof
 * a transfer could leave the cluster without a leader. Even a leader that cannot write renews leases, and so keeps fenced tasks running.
 */
export class StepAside {
  readonly #options: StepAsideOptions;
  #isDiskFull = false;
  #trial: Trial | undefined;

  constructor(options: StepAsideOptions) {
    this.#options = options;
  }

  get isDiskFull(): boolean {
    return this.#isDiskFull;
  }

  noteDiskFull(isFull: boolean): void {
    const { log } = this.#options;
    this.#isDiskFull = isFull;
    if (isFull) log.error('no space left for the Raft log: this manager rejects writes until space is freed');
    else log.info('disk space for the Raft log is available again');
  }

  /** False while the disk is full or a write hangs. A write that fails stops the member instead. */
  get canWrite(): boolean {
    const { writer, tuning, stateMachine } = this.#options;
    if (this.isDiskFull) return false;
    const ticksMax = hangTimeouts * tuning.electionTicks;
    return writer.busyTicks <= ticksMax * (stateMachine.slowdown?.() ?? 1);
  }

  /** A member that cannot write accepts no transfer, and campaigns only if no other member wins, as when all disks are full. */
  mayCampaign(ticksWithoutLeader: number): boolean {
    return this.canWrite || ticksWithoutLeader > deferredTimeouts * this.#options.tuning.electionTicks;
  }

  tick(): void {
    const { core } = this.#options;
    if (core.role === 'leader' && !this.canWrite) {
      if (this.#trial?.term !== core.term) this.#trial = this.#beginTrial();
      return this.#advance(this.#trial);
    }
    this.#trial = undefined;
    if (core.role === 'leader') this.#probeIfIdle();
  }

  /** Skips the probe if the others could not elect a successor, because a probe that fails stops this member. */
  #probeIfIdle(): void {
    const { core, writer, tuning, followers } = this.#options;
    if (writer.idleTicks < probeTimeouts * tuning.electionTicks) return;
    if (followers.voters().length > core.status().confState.voters.length / 2) writer.probe();
  }

  #beginTrial(): Trial {
    const { core, tuning } = this.#options;
    const timeoutMs = tuning.electionTicks * tuning.tickMs;
    const retries = new Backoff({ firstMs: retryTimeouts.first * timeoutMs, maxMs: retryTimeouts.max * timeoutMs });
    return { term: core.term, retries, index: 0, proposed: 0, pauseMs: 0 };
  }

  /** Proposes one empty entry at a time. A full disk may still store them in its preallocated segment, and can then store a vote too. */
  #advance(trial: Trial): void {
    const { core, followers, tuning, log } = this.#options;
    trial.pauseMs -= tuning.tickMs;
    if (trial.pauseMs > 0 || core.committed < trial.index) return;
    const successors = followers.voters().filter(({ match }) => match >= trial.index);
    // Try the successors in turn, because one that cannot write either ignores the transfer.
    const successor = successors[trial.retries.failures % successors.length];
    if (successor === undefined) return;
    if (trial.proposed < trialCommits) {
      if (core.propose(new Uint8Array()) !== 'accepted') return;
      trial.index = core.lastIndex;
      trial.proposed += 1;
      return;
    }
    const reason = this.isDiskFull ? 'is full' : 'does not answer';
    log.warn({ successor: successor.id }, `the disk of the Raft log ${reason}; transferring leadership`);
    core.transferLeader(successor.id);
    trial.proposed = 0;
    trial.pauseMs = trial.retries.next();
  }
}
