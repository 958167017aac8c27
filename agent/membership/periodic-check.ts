export interface PeriodicCheckOptions {
  /** Resolves to false, or rejects, to be retried soon. */
  readonly check: () => Promise<boolean>;
  readonly onError: (error: unknown) => void;
}

const periodMs = 60_000;
const retryDelayMs = { first: 500, max: 5000 };

/** Runs a check once a minute and on request, never two at once. */
export class PeriodicCheck {
  readonly #options: PeriodicCheckOptions;
  #timer: NodeJS.Timeout | undefined;
  #state: 'idle' | 'soon' | 'running' | 'stopped' = 'idle';
  #isRequested = false;
  #failures = 0;
  #lastError = '';

  constructor(options: PeriodicCheckOptions) {
    this.#options = options;
  }

  /** Checks after a short delay. Requests do not shorten the backoff of a failing check. */
  request(): void {
    this.#isRequested = true;
    if (this.#state === 'idle') this.#schedule();
  }

  stop(): void {
    this.#state = 'stopped';
    clearTimeout(this.#timer);
  }

  #schedule(): void {
    if (this.#state === 'stopped') return;
    this.#state = this.#isRequested || this.#failures > 0 ? 'soon' : 'idle';
    const soonMs = Math.min(retryDelayMs.first * 2 ** this.#failures, retryDelayMs.max);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#run(), this.#state === 'soon' ? soonMs : periodMs);
  }

  async #run(): Promise<void> {
    this.#state = 'running';
    this.#isRequested = false;
    try {
      this.#failures = (await this.#options.check()) ? 0 : this.#failures + 1;
      this.#lastError = '';
    } catch (error) {
      // A lasting failure is logged about once a minute.
      const isReminder = this.#failures % (periodMs / retryDelayMs.max) === 0;
      if (isReminder || String(error) !== this.#lastError) this.#options.onError(error);
      this.#lastError = String(error);
      this.#failures += 1;
    }
    this.#schedule();
  }
}
