import type { ChangeEvent } from './apply.ts';
import type { View } from './view.ts';

/** Events that may wait for one reader before it is told to start over. */
const waitingEventsMax = 50_000;

/**
 * What a watch yields: whole transactions in commit order, all that were committed since the reader last asked. With
 * `overflow` the reader was too slow, or the store was restored from a snapshot: events are lost and it starts over
 * from `view`; later events follow on that view.
 */
export type Batch =
  | { readonly overflow: false; readonly version: number; readonly events: readonly ChangeEvent[] }
  | { readonly overflow: true; readonly version: number; readonly events: readonly []; readonly view: View };

/** The queue between the store and one reader. */
export class Watcher implements AsyncIterable<Batch>, AsyncIterator<Batch, undefined> {
  /** The state on which the next batch follows. It advances, so that replaced objects can be freed. */
  view: View;
  readonly #newest: () => View;
  readonly #onClose: (watcher: Watcher) => void;
  #waiting: ChangeEvent[] = [];
  #overflow = false;
  #closed = false;
  #wake: (() => void) | undefined;

  constructor(newest: () => View, onClose: (watcher: Watcher) => void) {
    this.view = newest();
    this.#newest = newest;
    this.#onClose = onClose;
  }

  /** For the store, which calls `wake` afterwards. */
  push(events: readonly ChangeEvent[]): void {
    if (this.#overflow) return;
    if (this.#waiting.length + events.length > waitingEventsMax) this.overflow();
    else for (const event of events) this.#waiting.push(event);
  }

  /** For the store. */
  wake(): void {
    this.#wake?.();
  }

  /** For the store: its state has changed in another way than by events. */
  overflow(): void {
    this.#overflow = true;
    this.#waiting = [];
    this.#wake?.();
  }

  /** Ends the iteration. May be called more than once. */
  close(): void {
    this.#closed = true;
    this.#waiting = [];
    this.#onClose(this);
    this.#wake?.();
  }

  async next(): Promise<IteratorResult<Batch, undefined>> {
    while (!this.#closed && !this.#overflow && this.#waiting.length === 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#closed) return { done: true, value: undefined };
    return { done: false, value: this.#take() };
  }

  return(): Promise<IteratorResult<Batch, undefined>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #take(): Batch {
    const view = this.#newest();
    this.view = view;
    if (this.#overflow) {
      this.#overflow = false;
      return { overflow: true, version: view.version, events: [], view };
    }
    const events = this.#waiting;
    this.#waiting = [];
    return { overflow: false, version: events.at(-1)?.version ?? 0, events };
  }
}
