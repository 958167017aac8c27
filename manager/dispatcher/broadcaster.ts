import type { Clock } from '../../proto/base/index.ts';
import type { Feed } from './feed.ts';
import type { AgentSession } from './session.ts';

/** At most 2,000 messages a second, in slices that are short enough not to delay other work. */
const sliceSessionsMax = 16;
const slicePauseMs = 8;

/**
 * Sends changed feeds to their subscribers in paced rounds. Changes made during a round form a single increment of the
 * next, so the number of messages is bounded however fast the cluster changes.
 */
export class Broadcaster {
  readonly #clock: Clock;
  readonly #subscribersOf: (feed: Feed) => Iterable<AgentSession>;
  readonly #changed = new Set<Feed>();
  readonly #round = new Set<AgentSession>();
  #sent = 0;
  #cancelPause: (() => void) | undefined;

  constructor(clock: Clock, subscribersOf: (feed: Feed) => Iterable<AgentSession>) {
    this.#clock = clock;
    this.#subscribersOf = subscribersOf;
  }

  add(feeds: Iterable<Feed>): void {
    for (const feed of feeds) this.#changed.add(feed);
    this.#send();
  }

  stop(): void {
    this.#cancelPause?.();
  }

  #send(): void {
    while (this.#sent < sliceSessionsMax) {
      if (this.#round.size === 0) this.#startRound();
      const [session] = this.#round;
      if (session === undefined) return;
      this.#round.delete(session);
      this.#sent += 1;
      session.refresh(false);
    }
    this.#cancelPause ??= this.#clock.after(slicePauseMs, () => {
      this.#cancelPause = undefined;
      this.#sent = 0;
      this.#send();
    });
  }

  #startRound(): void {
    for (const feed of this.#changed) {
      feed.trim();
      feed.seal();
      for (const session of this.#subscribersOf(feed)) this.#round.add(session);
    }
    this.#changed.clear();
  }
}
