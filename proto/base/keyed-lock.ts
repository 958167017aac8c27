import { SerialQueue } from './serial-queue.ts';

/** One `SerialQueue` per key; tasks of different keys run concurrently. */
export class KeyedLock {
  readonly #queues = new Map<string, SerialQueue>();

  async settled(): Promise<void> {
    await Promise.all([...this.#queues.values()].map((queue) => queue.settled()));
  }

  async run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(key) ?? new SerialQueue();
    this.#queues.set(key, queue);
    try {
      return await queue.run(task);
    } finally {
      if (queue.size === 0 && this.#queues.get(key) === queue) this.#queues.delete(key);
    }
  }
}
