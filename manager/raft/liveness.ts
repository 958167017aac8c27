import type { Histogram } from 'prom-client';
import type { Message } from './core/index.ts';
import type { RaftClock } from './types.ts';

/** When each member was heard from, and how long heartbeats take. */
export class Liveness {
  readonly #clock: RaftClock;
  readonly #roundTripSeconds: Histogram<'peer'>;
  readonly #nameOf: (raftId: number) => string;
  readonly #heardAtMs = new Map<number, number>();
  /** Heartbeats that were not answered yet. Those of an earlier term never will be. */
  readonly #unanswered = new Map<number, { readonly term: number; readonly atMs: number }>();

  constructor(clock: RaftClock, roundTripSeconds: Histogram<'peer'>, nameOf: (raftId: number) => string) {
    this.#clock = clock;
    this.#roundTripSeconds = roundTripSeconds;
    this.#nameOf = nameOf;
  }

  noteSent({ type, to, term }: Message): void {
    if (type !== 'heartbeat' || this.#unanswered.get(to)?.term === term) return;
    this.#unanswered.set(to, { term, atMs: this.#clock.now() });
  }

  noteReceived(message: Message): void {
    const now = this.#clock.now();
    this.#heardAtMs.set(message.from, now);
    const sent = message.type === 'heartbeatResponse' ? this.#unanswered.get(message.from) : undefined;
    if (sent === undefined || sent.term !== message.term) return;
    this.#unanswered.delete(message.from);
    this.#roundTripSeconds.observe({ peer: this.#nameOf(message.from) }, (now - sent.atMs) / 1000);
  }

  /** It closed its stream: take it for dead until it says something. */
  noteGone(raftId: number): void {
    this.#heardAtMs.delete(raftId);
  }

  /** What was sent may never be answered. */
  noteLost(raftId: number): void {
    this.#unanswered.delete(raftId);
  }

  isHeard(raftId: number, withinMs: number): boolean {
    return this.#clock.now() - (this.#heardAtMs.get(raftId) ?? -Infinity) <= withinMs;
  }
}
