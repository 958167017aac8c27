import { AppError } from '../../proto/rpc/index.ts';
import { ByteWriter } from './bytes.ts';
import type { RaftCore, ReadState } from './core/index.ts';

interface Read {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  /** In ticks. */
  readonly since: number;
}

/** Reads that share one question to the leader. */
interface Group {
  readonly reads: readonly Read[];
  readonly context: Uint8Array;
  readonly askedAt: number;
}

/**
 * Linearizable reads. One question to the leader is on its way at a time; reads that come meanwhile wait for the next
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
  #asked: Group | undefined;
  #confirmed: { readonly index: number; readonly reads: readonly Read[] }[] = [];

  constructor(options: { core: RaftCore; applied: () => number; timeoutTicks: number; run: number }) {
    this.#core = options.core;
    this.#applied = options.applied;
    this.#timeoutTicks = options.timeoutTicks;
    this.#run = options.run;
  }

  async add(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#waiting.push({ resolve, reject, since: this.#now });
    if (signal === undefined) return promise;
    const onAbort = (): void => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    return promise.finally(() => signal.removeEventListener('abort', onAbort));
  }

  /** Asks for what waits, unless a question is out. */
  flush(): void {
    if (this.#asked !== undefined || this.#waiting.length === 0) return;
    const writer = new ByteWriter(3, 0);
    writer.number(this.#core.id);
    writer.number(this.#run);
    writer.number((this.#count += 1));
    const context = writer.finish();
    if (this.#core.readIndex(context) !== 'accepted') return;
    this.#asked = { reads: this.#waiting, context, askedAt: this.#now };
    this.#waiting = [];
  }

  /** Answers to questions. */
  confirm(states: readonly ReadState[]): void {
    for (const { index, context } of states) {
      if (this.#asked === undefined || !Buffer.from(context).equals(this.#asked.context)) continue;
      this.#confirmed.push({ index, reads: this.#asked.reads });
      this.#asked = undefined;
    }
    this.release();
  }

  /** Lets go all reads whose index is applied. */
  release(): void {
    if (this.#confirmed.length === 0) return;
    const applied = this.#applied();
    const ready = this.#confirmed.filter(({ index }) => index <= applied);
    this.#confirmed = this.#confirmed.filter(({ index }) => index > applied);
    for (const { reads } of ready) for (const read of reads) read.resolve();
  }

  /** Questions and answers may get lost with a leader: ask again after a third of the patience, give up at its end. */
  tick(): void {
    this.#now += 1;
    if (this.#asked !== undefined && this.#now - this.#asked.askedAt > this.#timeoutTicks / 3) {
      this.#waiting = [...this.#asked.reads, ...this.#waiting];
      this.#asked = undefined;
    }
    this.#waiting = this.#keepEarly(
      this.#waiting,
      'the read was not confirmed by a leader: a majority of managers is unreachable; try again',
    );
    // Who is cut off, or was removed, may never get what is missing.
    this.#confirmed = this.#confirmed.flatMap(({ index, reads }) => {
      const early = this.#keepEarly(reads, 'this manager is lagging behind the leader; retry or use another manager');
      return early.length === 0 ? [] : [{ index, reads: early }];
    });
  }

  /** Rejects those that have waited for too long. */
  #keepEarly(reads: readonly Read[], reason: string): Read[] {
    const isLate = ({ since }: Read): boolean => this.#now - since > this.#timeoutTicks;
    for (const read of reads.filter(isLate)) read.reject(new AppError('unavailable', reason));
    return reads.filter((read) => !isLate(read));
  }

  rejectAll(error: Error): void {
    const groups = [this.#waiting, this.#asked?.reads ?? [], ...this.#confirmed.map((group) => group.reads)];
    this.#waiting = [];
    this.#asked = undefined;
    this.#confirmed = [];
    for (const read of groups.flat()) read.reject(error);
  }
}
