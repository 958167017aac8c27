/** Runs tasks one after the other per key, in the order of their calls; tasks of different keys run side by side. */
export class KeyedLock {
  readonly #tails = new Map<string, Promise<unknown>>();

  /** Resolves when the tasks that are queued or running now have ended. */
  async settled(): Promise<void> {
    await Promise.all(this.#tails.values());
  }

  /** Resolves or rejects as the task does. A failed task does not stop those that wait behind it. */
  async run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const before = this.#tails.get(key) ?? Promise.resolve();
    const result = before.then(task);
    const tail = result.catch(() => undefined);
    this.#tails.set(key, tail);
    try {
      return await result;
    } finally {
      if (this.#tails.get(key) === tail) this.#tails.delete(key);
    }
  }
}
