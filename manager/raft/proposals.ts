import { AppError, NotLeaderError } from '../../proto/rpc/index.ts';
import type { Entry, RaftCore } from './core/index.ts';
import type { RaftPeer } from './types.ts';

export interface Proposed {
  readonly index: number;
  readonly term: number;
}

interface Waiter {
  readonly data: Uint8Array;
  readonly resolve: (place: Proposed) => void;
  readonly reject: (error: unknown) => void;
  /** Set when the entry is in the log. */
  term: number;
}

/** What is asked of the core. */
export type LogOfLeader = Pick<RaftCore, 'role' | 'term' | 'lastIndex' | 'proposeBatch'>;

const proposalBytesMax = 8 * 1024 * 1024;
/** Proposals that wait for their place in the log. */
const waitingMax = { count: 100_000, bytes: 256 * 1024 * 1024 };
/** What goes into the log, and so to the disk, in one piece. */
const batchBytesMax = 4 * 1024 * 1024;
/**
 * About as many batches are on their way at a time. Each costs all members the same, however many entries it has. So
 * the next one waits until it is at least this part of what is on its way: at a steady rate of writes for this part of
 * a round trip, at worst for a whole one. Who writes alone never waits.
 */
const batchesOnTheirWay = 4;

export function notLeaderError(leader: RaftPeer | undefined): NotLeaderError {
  if (leader === undefined) return new NotLeaderError('a leader has not been elected yet; try again');
  return new NotLeaderError(`the leader is ${leader.nodeId} at ${leader.address}`, leader.address);
}

function replacedError(): AppError {
  return new AppError(
    'unavailable',
    'the leader changed before the write was committed; nothing was changed, try again',
  );
}

/** Writes that somebody waits for, from the call until the entry is applied here. */
export class Proposals {
  readonly #core: LogOfLeader;
  readonly #leader: () => RaftPeer | undefined;
  #waiting: Waiter[] = [];
  #bytesWaiting = 0;
  readonly #inLog = new Map<number, Waiter>();
  readonly #bytesMax: number;
  #bytesInLog = 0;
  /** The last one in which this member led. */
  #term = 0;

  constructor(core: LogOfLeader, leader: () => RaftPeer | undefined, bytesMax: number) {
    this.#core = core;
    this.#leader = leader;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#waiting.length + this.#inLog.size;
  }

  /** Takes a place in the queue. Nothing is written before `flush`. */
  async add(data: Uint8Array, signal?: AbortSignal): Promise<Proposed> {
    signal?.throwIfAborted();
    if (data.length === 0) throw new AppError('invalid', 'a proposal must not be empty');
    if (data.length > proposalBytesMax) {
      throw new AppError(
        'invalid',
        `a change of ${data.length} bytes is too large: the maximum is ${proposalBytesMax}; split it`,
      );
    }
    if (this.#core.role !== 'leader') throw notLeaderError(this.#leader());
    if (this.#waiting.length >= waitingMax.count || this.#bytesWaiting >= waitingMax.bytes) {
      throw new AppError('exhausted', 'too many pending writes; try again later');
    }
    const { promise, resolve, reject } = Promise.withResolvers<Proposed>();
    const waiter: Waiter = { data, resolve, reject, term: 0 };
    this.#waiting.push(waiter);
    this.#bytesWaiting += data.length;
    if (signal === undefined) return promise;
    const onAbort = (): void => this.#abandon(waiter, signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    return promise.finally(() => signal.removeEventListener('abort', onAbort));
  }

  #abandon(waiter: Waiter, reason: unknown): void {
    // What has no place in the log yet will never get one.
    const position = this.#waiting.indexOf(waiter);
    if (position !== -1) this.#takeWaiting(position, 1);
    waiter.reject(reason);
  }

  #takeWaiting(position: number, count: number): void {
    for (const { data } of this.#waiting.splice(position, count)) this.#bytesWaiting -= data.length;
  }

  /**
   * Puts what waits into the log, unless more should come first: as much in one go as is good for the disk and as there
   * is room.
   */
  flush(): void {
    if (this.#core.role !== 'leader') {
      if (this.#waiting.length > 0) this.rejectWaiting(notLeaderError(this.#leader()));
      return;
    }
    this.#dropLost();
    if (this.#waiting.length === 0 || this.#waiting.length < this.#inLog.size / batchesOnTheirWay) return;
    const batch = this.#waiting.slice(0, this.#countThatFit());
    if (batch.length === 0 || this.#core.proposeBatch(batch.map((waiter) => waiter.data)) !== 'accepted') return;
    this.#takeWaiting(0, batch.length);
    const first = this.#core.lastIndex - batch.length + 1;
    for (const [position, waiter] of batch.entries()) {
      waiter.term = this.#core.term;
      this.#bytesInLog += waiter.data.length;
      this.#inLog.set(first + position, waiter);
    }
  }

  #countThatFit(): number {
    const room = Math.min(batchBytesMax, this.#bytesMax - this.#bytesInLog);
    let bytes = 0;
    let count = 0;
    for (const { data } of this.#waiting) {
      bytes += data.length;
      if (bytes > room) break;
      count += 1;
    }
    // One always fits, whatever its size, if nothing else is on its way.
    return count === 0 && this.#inLog.size === 0 ? 1 : count;
  }

  /** Entries have been applied: whoever waits for them is told. */
  noteApplied(entries: readonly Entry[]): void {
    if (this.#inLog.size === 0) return;
    for (const { index, term } of entries) {
      const waiter = this.#take(index);
      if (waiter === undefined) continue;
      if (waiter.term === term) waiter.resolve({ index, term });
      else waiter.reject(replacedError());
    }
  }

  /**
   * A member that leads again may have lost entries of its former lead; nothing may ever take their place here. But
   * another member may have them still, win the next election and store them.
   */
  #dropLost(): void {
    const { term, lastIndex } = this.#core;
    if (term === this.#term) return;
    this.#term = term;
    this.giveUp(lastIndex);
  }

  #take(index: number): Waiter | undefined {
    const waiter = this.#inLog.get(index);
    if (waiter === undefined) return undefined;
    this.#inLog.delete(index);
    this.#bytesInLog -= waiter.data.length;
    return waiter;
  }

  /** Nobody will tell any more what becomes of the entries behind `index`. */
  giveUp(index = 0): void {
    const error = new AppError(
      'unavailable',
      'leadership was lost before the write was confirmed; check whether it took effect before retrying',
    );
    for (const lost of this.#inLog.keys()) if (lost > index) this.#take(lost)?.reject(error);
  }

  rejectWaiting(error: Error): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#bytesWaiting = 0;
    for (const waiter of waiting) waiter.reject(error);
  }

  /** The member ends. What it has sent to others may live on without it. */
  rejectAll(error: Error): void {
    this.rejectWaiting(error);
    this.giveUp();
  }
}
