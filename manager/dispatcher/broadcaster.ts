import type { Clock } from '../../proto/base/index.ts';
import type { Feed } from './feed.ts';
import type { AgentSession } from './session.ts';

/** At most 1,000 messages a second per queue, and fewer while the event loop is busy. */
const sliceSessionsMax = 16;
const slicePauseMs = 16;
/** A pause that ends late lengthens the next one: a busy leader sends fewer, larger messages. */
const busyPause = { factor: 3, msMax: 150 };

/**
 * Paces the messages to agents. Changes accumulate while a session waits for its turn, so the number of messages is
 * bounded however fast the cluster changes. Feeds go out in rounds, with one increment a round.
 */
export class Broadcaster {
  readonly #subscribersOf: (feed: Feed) => Iterable<AgentSession>;
  readonly #changed = new Set<Feed>();
  readonly #round: PacedQueue;
  /** Separate, so that a new task never waits for a round. */
  readonly #assignments: PacedQueue;

  constructor(clock: Clock, subscribersOf: (feed: Feed) => Iterable<AgentSession>) {
    this.#subscribersOf = subscribersOf;
    this.#round = new PacedQueue(clock, (session) => {
      session.flush();
      if (this.#round.sessions.size === 0) this.#startRound();
    });
    this.#assignments = new PacedQueue(clock, (session) => session.refresh());
  }

  /** `sessions` are those whose own assignments have changed. */
  add(feeds: Iterable<Feed>, sessions: Iterable<AgentSession>): void {
    for (const feed of feeds) this.#changed.add(feed);
    for (const session of sessions) this.#assignments.sessions.add(session);
    if (this.#round.sessions.size === 0) this.#startRound();
    this.#assignments.send();
    this.#round.send();
  }

  /** The session has more pages to send. They extend the round, so the next increment waits and absorbs further changes. */
  requeue(session: AgentSession): void {
    this.#round.sessions.add(session);
    this.#round.pause();
  }

  stop(): void {
    this.#assignments.stop();
    this.#round.stop();
  }

  #startRound(): void {
    for (const feed of this.#changed) {
      feed.trim();
      feed.seal();
      for (const session of this.#subscribersOf(feed)) this.#round.sessions.add(session);
    }
    this.#changed.clear();
  }
}

class PacedQueue {
  readonly sessions = new Set<AgentSession>();
  readonly #clock: Clock;
  readonly #serve: (session: AgentSession) => void;
  #allowance = sliceSessionsMax;
  #sliceStartMs = 0;
  #lateMs = 0;
  #cancelPause: (() => void) | undefined;

  constructor(clock: Clock, serve: (session: AgentSession) => void) {
    this.#clock = clock;
    this.#serve = serve;
  }

  send(): void {
    if (this.#cancelPause !== undefined) return;
    const nowMs = this.#clock.now();
    if (Math.abs(nowMs - this.#sliceStartMs) >= slicePauseMs) {
      this.#sliceStartMs = nowMs;
      this.#allowance = sliceSessionsMax;
    }
    for (const session of this.sessions) {
      if (this.#allowance < 1) return this.pause();
      this.sessions.delete(session);
      this.#allowance -= 1;
      this.#serve(session);
    }
    this.#lateMs = 0;
  }

  stop(): void {
    this.#cancelPause?.();
  }

  /** Continues with the next slice. */
  pause(): void {
    const pauseMs = slicePauseMs + Math.min(busyPause.factor * this.#lateMs, busyPause.msMax);
    const dueMs = this.#clock.now() + pauseMs;
    this.#cancelPause ??= this.#clock.after(pauseMs, () => {
      this.#lateMs = Math.max(0, this.#clock.now() - dueMs);
      this.#cancelPause = undefined;
      this.#sliceStartMs = -Infinity;
      this.send();
    });
  }
}
