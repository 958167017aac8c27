/** Decides how often a standby is updated, and how often its volumes' containers may be paused for that. */
import type { Group } from './group.ts';

type Intervals = Pick<Group, 'intervalMs' | 'intervalMsMin'>;

/**
 * The share of time that rounds may take before they become less frequent. A round slows a busy database by less than half, so the rounds
 * lower its rate by at most a tenth.
 */
const busyShareMax = 0.2;

/** The recent rounds of one standby. A new leader knows none, and starts at the shortest interval. */
export class Pace {
  /** The durations of the last two rounds. The shorter one counts, so that a single stall or the first, full copy delays nothing. */
  #durationsMs: readonly [number, number] = [0, 0];
  #pausedAtMs: number | undefined;

  /** The time from the start of one round to the start of the next. */
  periodMs({ intervalMs, intervalMsMin }: Intervals): number {
    return Math.min(intervalMs, Math.max(intervalMsMin, Math.min(...this.#durationsMs) / busyShareMax));
  }

  /**
   * The time from which a round may pause the containers again. A pause is followed by a copy, so none is later than the standby's
   * `takenAtMs`, which is used if only an earlier leader has seen the pause.
   */
  nextPauseAtMs({ intervalMs }: Intervals, takenAtMs: number): number {
    return Math.min(this.#pausedAtMs ?? Infinity, takenAtMs) + intervalMs;
  }

  noteRound(durationMs: number): void {
    this.#durationsMs = [this.#durationsMs[1], durationMs];
  }

  notePause(atMs: number): void {
    this.#pausedAtMs = atMs;
  }
}
