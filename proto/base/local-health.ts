import type { Clock } from './clock.ts';

/** A healthy process has delays up to this long, for example to collect garbage. */
const toleratedMs = 200;
/** Each such amount of recent delay adds 1 to the slowdown. */
const delayUnitMs = 1000;
/** Recent delay decays exponentially with this time constant, so the highest slowdown ends after about 20 s. */
const decayMs = 10_000;
const slowdownMax = 5;

/**
 * How much a process should stretch its failure detectors, as in Lifeguard's local health multiplier (HashiCorp's memberlist).
 * A process that is itself delayed may be the cause of a peer's silence, or share the cause. It must never extend a lease on its holder.
 */
export class LocalHealth {
  readonly #clock: Pick<Clock, 'now'>;
  #delayMs = 0;
  #notedAtMs = -Infinity;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** A whole number from 1, in a healthy process, to `slowdownMax`. */
  get slowdown(): number {
    return 1 + Math.round(this.#recentDelayMs() / delayUnitMs);
  }

  /** Records a delay that has just ended, such as a late timer or a slow sync. Delays that overlap count once. */
  noteDelay(delayMs: number): void {
    if (delayMs <= toleratedMs) return;
    const addedMs = Math.min(delayMs - toleratedMs, this.#ageMs());
    this.#delayMs = Math.min(this.#recentDelayMs() + addedMs, (slowdownMax - 1) * delayUnitMs);
    this.#notedAtMs = this.#clock.now();
  }

  #recentDelayMs(): number {
    return this.#delayMs * Math.exp(-this.#ageMs() / decayMs);
  }

  /** The date may have been set back. */
  #ageMs(): number {
    return Math.abs(this.#clock.now() - this.#notedAtMs);
  }
}

/** Only a late timer reveals a stall, so the last part of a timeout is covered by short timers. */
const finalMs = 1000;
const finalStepMs = 250;

/**
 * Timeouts that conclude from a peer's silence. The time by which a timer is late does not count, because timers run before the
 * messages that arrived meanwhile are read. The rest counts divided by the slowdown. A timeout therefore never ends early.
 */
export class SilenceTimers {
  readonly #clock: Clock;
  readonly #health: LocalHealth;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#health = new LocalHealth(clock);
  }

  /** Calls back when `delayMs` have counted. The result cancels the timeout. */
  timeout(delayMs: number, callback: () => void): () => void {
    let cancel: () => void;
    const wait = (leftMs: number): void => {
      cancel = this.step(leftMs, (countedMs) => (countedMs < leftMs ? wait(leftMs - countedMs) : callback()));
    };
    wait(delayMs);
    return () => cancel();
  }

  /** Waits for a part of a timeout that has `leftMs` to go, and reports how much of that part counts. */
  step(leftMs: number, callback: (countedMs: number) => void): () => void {
    const stretchedMs = Math.ceil(leftMs) * this.#health.slowdown;
    const stepMs = stretchedMs < 2 * finalStepMs ? stretchedMs : Math.max(finalStepMs, leftMs - finalMs);
    return this.sample(stepMs, () => callback(stepMs / this.#health.slowdown));
  }

  /** An ordinary timer, whose lateness counts towards the slowdown. */
  sample(delayMs: number, callback: () => void, kind?: 'poll'): () => void {
    const dueMs = this.#clock.now() + delayMs;
    const fire = (): void => {
      this.#health.noteDelay(this.#clock.now() - dueMs);
      callback();
    };
    return this.#clock.after(delayMs, fire, kind);
  }
}
