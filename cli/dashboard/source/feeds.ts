const idleMsMax = 20_000;

interface Feed<T> {
  latest: Promise<T>;
  hasEnded: boolean;
  readonly idle: NodeJS.Timeout;
}

/**
 * Serves the page's polling from streams that the manager sends. A stream opens on the first read of its key, is shared by all tabs, and
 * closes when nobody reads it. A stream that fails reports its error once, and the next read opens it again.
 */
export class Feeds<T> {
  readonly #feeds = new Map<string, Feed<T>>();
  readonly #open: (signal: AbortSignal, key: string) => AsyncIterable<T>;

  constructor(open: (signal: AbortSignal, key: string) => AsyncIterable<T>) {
    this.#open = open;
  }

  /** Returns the latest value of the stream for `key`. Waits only if the stream has not yet produced a value. */
  async read(key = ''): Promise<T> {
    const feed = this.#feeds.get(key) ?? this.#start(key);
    feed.idle.refresh();
    try {
      return await feed.latest;
    } catch (error) {
      this.#forget(key, feed);
      throw error;
    }
  }

  /** Like `read`, but opens a stream again at once if it has ended since the last read, so that a reconnect causes no error. */
  readOrReopen(key = ''): Promise<T> {
    if (this.#feeds.get(key)?.hasEnded === true) this.#feeds.delete(key);
    return this.read(key);
  }

  #start(key: string): Feed<T> {
    const stopped = new AbortController();
    const first = Promise.withResolvers<T>();
    const stop = (): void => {
      this.#forget(key, feed);
      stopped.abort();
    };
    const feed: Feed<T> = { latest: first.promise, hasEnded: false, idle: setTimeout(stop, idleMsMax).unref() };
    const follow = async (): Promise<never> => {
      for await (const value of this.#open(stopped.signal, key)) {
        feed.latest = Promise.resolve(value);
        first.resolve(value);
      }
      throw new Error('the manager closed the stream');
    };
    const ended = follow();
    ended.catch((error: unknown) => {
      feed.latest = ended;
      feed.hasEnded = true;
      first.reject(error);
    });
    this.#feeds.set(key, feed);
    return feed;
  }

  #forget(key: string, feed: Feed<T>): void {
    if (this.#feeds.get(key) === feed) this.#feeds.delete(key);
  }
}
