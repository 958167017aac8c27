/** Rings once, at the earliest of the times that were asked for since it last rang. */
export class DebounceTimer implements Disposable {
  readonly #ring: () => void;
  #timer: NodeJS.Timeout | undefined;
  #at = Infinity;

  constructor(ring: () => void) {
    this.#ring = ring;
  }

  within(ms: number): void {
    const at = performance.now() + ms;
    if (at >= this.#at) return;
    clearTimeout(this.#timer);
    this.#at = at;
    this.#timer = setTimeout(() => {
      this.#at = Infinity;
      this.#ring();
    }, ms);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#at = -Infinity;
  }
}

/**
 * When to look at the kernel after it has told of a change: soon, but not after each of many that come together. Who
 * has heard nothing looks all the same from time to time, for not everything is told.
 */
export const reconcileDelayMs = { soon: 20, apart: 300, unasked: 30_000 } as const;
