import { untilAborted } from '../../../proto/base/index.ts';
import type { Attributes } from './attributes.ts';
import type { Draft } from './messages.ts';
import type { RemoteSources } from './remote-sources.ts';

/** How much of the commands' output is remembered for readers that are yet to come. */
const logBytesMax = 64 << 20;

/** What a client may do that steers its build by calls of its own. */
export interface GatewayControls {
  /** Builds, and gives the image's id. */
  readonly solve: (attributes: Attributes) => Promise<string>;
  readonly sources: RemoteSources;
  /** Ends the steering with the image to export; empty for none. */
  readonly finish: (image: string) => void;
  readonly fail: (error: Error) => void;
}

/** A running build, for the calls that ask for its progress or steer it. */
export class Job {
  readonly steering: GatewayControls;
  readonly #history: Draft<'Status'>[] = [];
  #news = Promise.withResolvers<void>();
  #isEnded = false;
  #logBytes = 0;

  constructor(steering: GatewayControls) {
    this.steering = steering;
  }

  tell(status: Draft<'Status'>): void {
    for (const { data } of status.logs ?? []) this.#logBytes += data?.length ?? 0;
    if (status.logs !== undefined && this.#logBytes > logBytesMax) return;
    this.#history.push(status);
    this.#wake();
  }

  end(): void {
    this.#isEnded = true;
    this.#wake();
  }

  /** From the beginning, until the build has ended. */
  async *statuses(signal: AbortSignal): AsyncGenerator<Draft<'Status'>> {
    for (let next = 0; ;) {
      const { promise } = this.#news;
      for (; next < this.#history.length; next++) yield this.#history[next] ?? {};
      if (this.#isEnded) return;
      await untilAborted(promise, signal);
    }
  }

  #wake(): void {
    this.#news.resolve();
    this.#news = Promise.withResolvers();
  }
}
