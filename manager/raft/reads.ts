import { untilAborted } from '../../proto/base/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { ByteWriter } from './bytes.ts';
import type { RaftCore, ReadState } from './core/index.ts';

/** Shared by the callers of one tick that wait for the same request. */
interface Read extends PromiseWithResolvers<void> {
  /** In ticks. */
  readonly since: number;
  /** Resolves when a quorum has confirmed the leader, which may be long before the index is applied. */
  readonly round: PromiseWithResolvers<void>;
}

/** Reads that share one ReadIndex request. */
interface Group {
  readonly reads: readonly Read[];
  readonly context: Uint8Array;
  readonly sentAt: number;
}

/**
 * Linearizable reads. One ReadIndex request is in flight at a time; reads that arrive meanwhile wait for the next
 * one, so that thousands cost no more than one.
 */
export class Reads {
  readonly #core: RaftCore;
  readonly #applied: () => number;
  readonly #timeoutTicks: number;
  /** Makes contexts differ between members and between runs of one member. */
  readonly #run: number;
  #count = 0;
  #now = 0;
  #waiting: Read[] = [];
  #inFlight: Group | undefined;
  #confirmed: { readonly index: number; readonly reads: readonly Read[] }[] = [];

  constructor(options: { core: RaftCore; applied: () => number; timeoutTicks: number; run: number }) {
    this.#core = options.core;
    this.#applied = options.applied;
    this.#timeoutTicks = options.timeoutTicks;
    this.#run = options.run;
  }

  async add(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const { promise } = this.#join();
    await (signal === undefined ? promise : untilAborted(promise, signal));
  }

  /** Waits only for the quorum's confirmation. */
  async addRound(): Promise<void> {
    const { promise, round } = this.#join();
    await Promise.race([promise, round.promise]);
  }

  #join(): Read {
    const last = this.#waiting.at(-1);
    if (last?.since === this.#now) return last;
    const read = { ...Promise.withResolvers<void>(), since: this.#now, round: Promise.withResolvers<void>() };
    this.#waiting.push(read);
    return read;
  }

  /** Sends a request for the waiting reads, unless one is in flight. */
  flush(): void {
    if (this.#inFlight !== undefined || this.#waiting.length === 0) return;
    const writer = new ByteWriter(3, 0);
    writer.number(this.#core.id);
    writer.number(this.#run);
    writer.number((this.#count += 1));
    const context = writer.finish();
    if (this.#core.readIndex(context) !== 'accepted') return;
    this.#inFlight = { reads: this.#waiting, context, sentAt: this.#now };
    this.#waiting = [];
  }

  /** Handles ReadIndex responses. */
  confirm(states: readonly ReadState[]): void {
    for (const { index, context } of states) {
      if (this.#inFlight === undefined || !Buffer.from(context).equals(this.#inFlight.context)) continue;
      for (const { round } of this.#inFlight.reads) round.resolve();
      this.#confirmed.push({ index, reads: this.#inFlight.reads });
      this.#inFlight = undefined;
    }
    this.release();
  }

  /** Resolves all reads whose index is applied. */
  release(): void {
    if (this.#confirmed.length === 0) return;
    const applied = this.#applied();
    const ready = this.#confirmed.filter(({ index }) => index <= applied);
    this.#confirmed = this.#confirmed.filter(({ index }) => index > applied);
    for (const { reads } of ready) for (const read of reads) read.resolve();
  }

  /** A request can be lost with its leader: it is repeated after a third of the timeout. */
  tick(slowdown: number = 1): void {
    this.#now += 1 / slowdown;
    if (this.#inFlight !== undefined && this.#now - this.#inFlight.sentAt > this.#timeoutTicks / 3) {
      this.#waiting = [...this.#inFlight.reads, ...this.#waiting];
      this.#inFlight = undefined;
    }
    this.#waiting = this.#dropExpired(
      this.#waiting,
      'the read was not confirmed by a leader: a majority of managers is unreachable; try again',
    );
    // A partitioned or removed member may never apply the index.
    this.#confirmed = this.#confirmed.flatMap(({ index, reads }) => {
      const early = this.#dropExpired(reads, 'this manager is lagging behind the leader; retry or use another manager');
      return early.length === 0 ? [] : [{ index, reads: early }];
    });
  }

  /** Rejects those that have waited for too long. */
  #dropExpired(reads: readonly Read[], reason: string): Read[] {
    const isLate = ({ since }: Read): boolean => this.#now - since > this.#timeoutTicks;
    for (const read of reads.filter(isLate)) read.reject(new AppError('unavailable', reason));
    return reads.filter((read) => !isLate(read));
  }

  rejectAll(error: Error): void {
    const groups = [this.#waiting, this.#inFlight?.reads ?? [], ...this.#confirmed.map((group) => group.reads)];
    this.#waiting = [];
    this.#inFlight = undefined;
    this.#confirmed = [];
    for (const read of groups.flat()) read.reject(error);
  }
}
