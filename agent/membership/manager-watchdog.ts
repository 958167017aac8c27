import type { Clock } from '../../proto/base/index.ts';
import { heartbeat } from '../../proto/model/cluster/manager-exit.ts';

/** How long tsmanager may be silent. It is far longer than a busy manager blocks its event loop. */
export const silenceMsMax = 60_000;

/**
 * Calls `onFrozen` once tsmanager's heartbeats have stopped. It starts with the first one, because an older release sends none. It counts
 * periods instead of reading the time, so that a pause of the whole host is not taken for the manager's.
 */
export class ManagerWatchdog {
  readonly #clock: Clock;
  readonly #onFrozen: () => void;
  #cancel: (() => void) | undefined;

  constructor(clock: Clock, onFrozen: () => void) {
    this.#clock = clock;
    this.#onFrozen = onFrozen;
  }

  heard(): void {
    this.stop();
    this.#wait(silenceMsMax / heartbeat.periodMs);
  }

  stop(): void {
    this.#cancel?.();
  }

  #wait(periods: number): void {
    if (periods === 0) return this.#onFrozen();
    this.#cancel = this.#clock.after(heartbeat.periodMs, () => this.#wait(periods - 1));
  }
}
