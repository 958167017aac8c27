import { entryDataBytes } from './codec.ts';
import type { Message } from './core/index.ts';
import type { MemberDisk } from './ports.ts';

export interface WriterOptions {
  readonly disk: MemberDisk;
  readonly onSynced: (durationMs: number) => void;
  /** Called when the writes are durable and visible to the Raft core, to deliver their responses. The next write waits for the result. */
  readonly onDone: (messages: readonly Message[]) => void | Promise<void>;
  /** Called when a write fails. The disk's content is then unknown, so nothing more may be written or acknowledged. */
  readonly onFailure: (error: unknown) => void;
}

const groupBytesMax = 4 * 1024 * 1024;

/** Performs the Raft core's log writes, as its append thread. All writes that queue up while the disk is busy share one sync. */
export class Writer {
  readonly #options: WriterOptions;
  #waiting: Message[] = [];
  #running: Promise<void> | undefined;
  /** The ticks since a write began on an idle disk, or since the last one ended. */
  #ticks = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
  }

  /** For how many ticks the current write has been waiting for the disk. It is 0 if there is none. */
  get busyTicks(): number {
    return this.#running === undefined ? 0 : this.#ticks;
  }

  get idleTicks(): number {
    return this.#running === undefined ? this.#ticks : 0;
  }

  tick(): void {
    this.#ticks += 1;
  }

  push(message: Message): void {
    if (this.#running === undefined && this.#tryWriteSync(message)) return;
    this.#waiting.push(message);
    this.#running ??= this.#run();
  }

  /** Tests an idle disk with a write that changes nothing. It hangs or fails like any other write. */
  probe(): void {
    this.#running ??= this.#run(this.#options.disk.probe());
  }

  #tryWriteSync(message: Message): boolean {
    const { disk, onSynced, onDone, onFailure } = this.#options;
    const start = performance.now();
    try {
      if (!disk.tryWriteSync(message)) return false;
    } catch (error) {
      // Set `#running` permanently, so that no further write is started after the failure.
      this.#running = Promise.resolve();
      onFailure(error);
      return true;
    }
    if (message.entries.length > 0) {
      this.#ticks = 0;
      onSynced(performance.now() - start);
    }
    void onDone([message]);
    return true;
  }

  /** Resolves when all queued writes have finished. */
  async drain(): Promise<void> {
    await this.#running;
  }

  async #run(probe?: Promise<void>): Promise<void> {
    const { disk, onSynced, onDone, onFailure } = this.#options;
    try {
      this.#ticks = 0;
      if (probe !== undefined) {
        await probe;
        this.#ticks = 0;
      }
      while (this.#waiting.length > 0) {
        const group = this.#takeGroup();
        const start = performance.now();
        if (await disk.write(group)) onSynced(performance.now() - start);
        this.#ticks = 0;
        await onDone(group);
      }
      this.#running = undefined;
    } catch (error) {
      // Leave `#running` set, so that no further write is started after the failure.
      this.#waiting = [];
      onFailure(error);
    }
  }

  /**
   * Takes the next group of messages to write together. A snapshot is always written alone, because it must replace the state machine's
   * state before any later write is processed.
   */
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
