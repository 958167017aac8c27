import { LocalHealth } from '../../proto/base/index.ts';
import type { RaftClock } from './types.ts';

/** A member's ticks, and the time by which it judges the silence of its peers. */
export class Ticker {
  readonly health: LocalHealth;
  readonly stop: () => void;
  #countedMs = 0;

  constructor(clock: RaftClock, tickMs: number, onTick: () => void) {
    this.health = new LocalHealth(clock);
    let lastMs = clock.now();
    this.stop = clock.every(tickMs, () => {
      const nowMs = clock.now();
      this.health.noteDelay(nowMs - lastMs - tickMs);
      lastMs = nowMs;
      this.#countedMs += tickMs / this.health.slowdown;
      onTick();
    });
  }

  /** Stands still while the process is stalled, and runs slower while it is unhealthy. */
  get countedMs(): number {
    return this.#countedMs;
  }
}
