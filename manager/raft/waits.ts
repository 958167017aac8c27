import { untilAborted } from '../../proto/base/index.ts';

interface Wait {
  readonly isOver: () => boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  readonly error: Error;
  ticksLeft: number;
}

/** Conditions that callers wait for, checked after each turn of the member's loop. */
export class Waits {
  readonly #waits = new Set<Wait>();

  /** Resolves once `isOver`; rejects with `error` after `ticks`, or with the signal's reason. */
  async until(isOver: () => boolean, ticks: number, error: Error, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (isOver()) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const wait = { isOver, resolve, reject, error, ticksLeft: ticks };
    this.#waits.add(wait);
    await (signal === undefined ? promise : untilAborted(promise, signal)).finally(() => this.#waits.delete(wait));
  }

  check(): void {
    for (const wait of this.#waits) if (wait.isOver()) wait.resolve();
  }

  tick(): void {
    for (const wait of this.#waits) {
      wait.ticksLeft -= 1;
      if (wait.ticksLeft < 0) wait.reject(wait.error);
    }
  }

  rejectAll(error: Error): void {
    for (const wait of this.#waits) wait.reject(error);
  }
}
