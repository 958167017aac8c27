import { setTimeout as sleep } from 'node:timers/promises';

export interface BurstOptions {
  readonly count: number;
  /** Size of each probe, including its IP header. As small as possible when absent. */
  readonly bytes?: number;
  /** How long to wait for replies after the last probe. */
  readonly waitMs: number;
}

export interface BurstResult {
  readonly sent: number;
  readonly received: number;
  /** The shortest round trip, which is the least distorted by neighbour discovery and by a busy event loop. */
  readonly rttMs?: number;
}

/** Probes are paced so that they do not overflow a queue and cause the loss that they measure. */
const pacing = { probes: 10, pauseMs: 10 };

/** Sends a series of probes and counts the replies. */
export class Burst {
  readonly #options: BurstOptions;
  readonly #complete = Promise.withResolvers<void>();
  #received = 0;
  readonly #sentAt: number[] = [];
  #rttMs: number | undefined;

  constructor(options: BurstOptions) {
    this.#options = options;
  }

  countReply(): void {
    // After a loss this pairs the reply with an earlier probe, which can only overestimate.
    const sentAt = this.#sentAt[this.#received];
    if (sentAt === undefined) return;
    this.#rttMs = Math.min(this.#rttMs ?? Infinity, performance.now() - sentAt);
    if (++this.#received >= this.#options.count) this.#complete.resolve();
  }

  /** `drain` must call `countReply` for the replies that have arrived but are unread. */
  async run(send: (sequence: number) => void, drain: () => void): Promise<BurstResult> {
    const { count, waitMs } = this.#options;
    for (let sequence = 0; sequence < count; sequence++) {
      if (sequence > 0 && sequence % pacing.probes === 0) await sleep(pacing.pauseMs);
      this.#sentAt.push(performance.now());
      send(sequence);
      drain();
    }
    if (this.#received < count) {
      const timer = setTimeout(this.#complete.resolve, waitMs);
      await this.#complete.promise;
      clearTimeout(timer);
      drain();
    }
    const rttMs = this.#rttMs;
    return { sent: count, received: this.#received, ...(rttMs === undefined ? {} : { rttMs }) };
  }
}
