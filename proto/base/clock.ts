import { untilAborted } from './abort.ts';

/** Time as a component sees it: handed in, so that tests and simulations can run it by hand. */
export interface Clock {
  /** Milliseconds since 1970, UTC. */
  now(): number;
  /**
   * Calls back once, `delayMs` from now; the result takes the call back. A `poll` is periodic work, which a clock may run up to a
   * second early, together with other polls.
   */
  after(delayMs: number, callback: () => void, kind?: 'poll'): () => void;
}

/** `setTimeout` counts in 32 bits and fires at once beyond. */
export const delayMsMax = 2 ** 31 - 1;

export const systemClock: Clock = {
  now: () => Date.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, Math.min(Math.max(delayMs, 0), delayMsMax));
    return () => clearTimeout(timer);
  },
};

/** Rejects with the signal's reason if that comes first. */
export async function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  signal?.throwIfAborted();
  const { promise, resolve } = Promise.withResolvers<void>();
  const cancel = clock.after(delayMs, resolve);
  await (signal === undefined ? promise : untilAborted(promise, signal).finally(cancel));
}

/** Managers' clocks differ by less, unless one is wrong. */
const skewMsMax = 10_000;

/**
 * A stored time, as a delay may count from it. One that lies ahead was written while the date was wrong, here or at an
 * earlier leader, and whatever waits for it would stand still for hours. So it counts as long past; several such times
 * keep their order.
 */
export function pastTime(atMs: number, nowMs: number): number {
  return atMs > nowMs + skewMsMax ? atMs - nowMs : atMs;
}
