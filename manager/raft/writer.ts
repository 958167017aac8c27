import { entryDataBytes } from './codec.ts';
import type { Message } from './core/index.ts';
import type { MemberDisk } from './ports.ts';

export interface WriterOptions {
  readonly disk: MemberDisk;
  readonly onSynced: (durationMs: number) => void;
  /** The work is durable and shown to the core: deliver its responses. Awaited before the next work is begun. */
  readonly onDone: (messages: readonly Message[]) => void | Promise<void>;
  /** The disk failed: what is on it is unknown, so nothing may be written or promised any more. */
  readonly onFailure: (error: unknown) => void;
}

const groupBytesMax = 4 * 1024 * 1024;

/** The core's append thread: whatever gathers while the disk is busy is written with one sync. */
export class Writer {
  readonly #options: WriterOptions;
  #waiting: Message[] = [];
  #running: Promise<void> | undefined;

  constructor(options: WriterOptions) {
    this.#options = options;
  }

  push(message: Message): void {
    if (this.#running === undefined && this.#tryWriteSync(message)) return;
    this.#waiting.push(message);
    this.#running ??= this.#run();
  }

  #tryWriteSync(message: Message): boolean {
    const { disk, onSynced, onDone, onFailure } = this.#options;
    const start = performance.now();
    try {
      if (!disk.tryWriteSync(message)) return false;
    } catch (error) {
      // No work is taken any more.
      this.#running = Promise.resolve();
      onFailure(error);
      return true;
    }
    if (message.entries.length > 0) onSynced(performance.now() - start);
    void onDone([message]);
    return true;
  }

  /** Resolves when nothing waits. */
  async drain(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    const { disk, onSynced, onDone, onFailure } = this.#options;
    try {
      while (this.#waiting.length > 0) {
        const group = this.#takeGroup();
        const start = performance.now();
        if (await disk.write(group)) onSynced(performance.now() - start);
        await onDone(group);
      }
      this.#running = undefined;
    } catch (error) {
      // `#running` stays: no work is taken any more.
      this.#waiting = [];
      onFailure(error);
    }
  }

  /** A snapshot goes alone: it replaces the state machine's state before anything behind it may go on. */
  #takeGroup(): readonly Message[] {
    const end = this.#waiting.findIndex((message) => message.snapshot !== undefined);
    if (end === 0) return this.#waiting.splice(0, 1);
    let count = 0;
    for (let bytes = 0; count !== end && bytes < groupBytesMax; count += 1) {
      const message = this.#waiting[count];
      if (message === undefined) break;
      bytes += entryDataBytes(message.entries);
    }
    return this.#waiting.splice(0, count);
  }
}
