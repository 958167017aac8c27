import type { Clock } from '../../proto/base/index.ts';

/**
 * One wake-up time for each ID. IDs with the same time share a timer, so that the many problems of one outage cost the detector one pass,
 * and not one each.
 */
export class WakeTimers {
  readonly #clock: Clock;
  readonly #wake: (id: string) => void;
  readonly #times = new Map<string, number>();
  readonly #timers = new Map<number, { readonly ids: Set<string>; readonly cancel: () => void }>();

  constructor(clock: Clock, wake: (id: string) => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /** Replaces the ID's time. `Infinity` means never. */
  set(id: string, atMs: number): void {
    this.#delete(id);
    if (atMs === Infinity) return;
    const timer = this.#timers.get(atMs) ?? {
      ids: new Set<string>(),
      cancel: this.#clock.after(atMs - this.#clock.now(), () => this.#fire(atMs)),
    };
    timer.ids.add(id);
    this.#timers.set(atMs, timer);
    this.#times.set(id, atMs);
  }

  stop(): void {
    for (const id of this.#times.keys()) this.#delete(id);
  }

  #fire(atMs: number): void {
    for (const id of this.#timers.get(atMs)?.ids ?? []) {
      this.#delete(id);
      this.#wake(id);
    }
  }

  #delete(id: string): void {
    const atMs = this.#times.get(id) ?? Infinity;
    const timer = this.#timers.get(atMs);
    this.#times.delete(id);
    timer?.ids.delete(id);
    if (timer?.ids.size !== 0) return;
    timer.cancel();
    this.#timers.delete(atMs);
  }
}
