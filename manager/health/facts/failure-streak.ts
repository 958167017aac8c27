import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';

/** How long failures must go on to count. A restart of the destination is usually over sooner. */
export const lastingMs = 60_000;
/** A streak ends this long after its last failure, or after `recoveryMs` if attempts succeed again. */
export const silenceMs = 90_000;
export const recoveryMs = 30_000;
const recoverySuccessesMin = 3;
/** The number of reports with failures that a streak needs, so that two or three unrelated failures are not one. */
const reportsMin = 4;
const decayMs = 60_000;
/** The share of failed attempts at which a problem starts, and the lower one at which it ends. */
const shareMin = { toStart: 0.2, toStay: 0.05 };

/** The current run of failures of one kind of attempt, in constant space. */
export class FailureStreak {
  sinceMs = -Infinity;
  /** The number of failures since `sinceMs`. */
  failures = 0;
  #lastFailureMs = -Infinity;
  #reports = 0;
  #successes = 0;
  /** Exponentially decaying counts, which give the recent share of failures. */
  #recent = { failures: 0, attempts: 0, atMs: 0 };

  /** Records attempts. `successes` counts only those that are known to have been answered. */
  add(
    { attempts, failures, successes }: { attempts: number; failures: number; successes: number },
    nowMs: number,
  ): void {
    if (!this.isActive(nowMs)) {
      if (failures === 0) return;
      [this.sinceMs, this.failures, this.#reports] = [nowMs, 0, 0];
      this.#recent = { failures: 0, attempts: 0, atMs: nowMs };
    }
    const recent = this.#recent;
    const weight = Math.exp(Math.min(0, recent.atMs - nowMs) / decayMs);
    recent.failures = recent.failures * weight + failures;
    recent.attempts = recent.attempts * weight + Math.max(attempts, failures);
    recent.atMs = nowMs;
    this.#successes = failures > 0 ? 0 : this.#successes + successes;
    if (failures === 0) return;
    if (nowMs > this.#lastFailureMs) this.#reports += 1;
    this.failures += failures;
    this.#lastFailureMs = nowMs;
  }

  get endsAtMs(): number {
    return this.#lastFailureMs + (this.hasRecovered ? recoveryMs : silenceMs);
  }

  /** Whether attempts have succeeded since the last failure. */
  get hasRecovered(): boolean {
    return this.#successes >= recoverySuccessesMin;
  }

  /** From when the failures count as old. The pause must be clearly longer than the usual one, which is long for a client with few attempts. */
  get quietAtMs(): number {
    const pauseMs = (this.#lastFailureMs - this.sinceMs) / Math.max(1, this.#reports - 1);
    return this.#lastFailureMs + Math.max(2 * pauseMs, this.hasRecovered ? 2 * reportPeriodMs : recoveryMs);
  }

  get lastFailureMs(): number {
    return this.#lastFailureMs;
  }

  get share(): number {
    return this.#recent.failures / Math.max(this.#recent.attempts, Number.MIN_VALUE);
  }

  isActive(nowMs: number): boolean {
    return nowMs < this.endsAtMs;
  }

  /** Whether the streak is a problem. One that is already open needs less evidence, so that it does not flap. */
  isFailing({ nowMs, isOpen }: { nowMs: number; isOpen: boolean }, durationMs = lastingMs): boolean {
    if (!this.isActive(nowMs)) return false;
    if (isOpen) return this.share >= shareMin.toStay;
    const hasLasted = this.#lastFailureMs - this.sinceMs >= durationMs && this.#reports >= reportsMin;
    return hasLasted && this.share >= shareMin.toStart;
  }
}
