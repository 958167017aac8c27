export interface BackoffOptions {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** The delay after `failures` earlier failures in a row: it doubles from `firstMs` up to `maxMs`. */
export function backoffMs({ firstMs, maxMs }: BackoffOptions, failures: number): number {
  return Math.min(firstMs * 2 ** failures, maxMs);
}

/** Counts the failures of one operation. */
export class Backoff {
  failures = 0;
  readonly #options: BackoffOptions;

  constructor(options: BackoffOptions) {
    this.#options = options;
  }

  /** Records a failure and returns the delay before the next attempt. */
  next(): number {
    return backoffMs(this.#options, this.failures++);
  }

  reset(): void {
    this.failures = 0;
  }
}
