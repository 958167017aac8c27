import { closeSync, constants, existsSync, openSync, watch, writeSync } from 'node:fs';
import type { FSWatcher } from 'node:fs';
import { rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { untilAborted } from '../../proto/base/abort.ts';
import {
  closedSegments,
  compressSegment,
  currentName,
  currentNumber,
  deleteSegment,
  reserveNumber,
  segmentName,
} from './segments.ts';

export interface Retention {
  /** A file is closed when it is longer; Infinity for no limit. */
  readonly bytesMax: number;
  /** Files that are kept, the current one included. */
  readonly filesMax: number;
  readonly compress: boolean;
}

/** A busy container changes its file thousands of times a second: its length is looked at this often. */
const checkPeriodMs = 200;
const reopenMsMax = 10_000;
const askAgainMs = 2;
/** conmon's control message for "open your log file anew". */
const reopenMessage = '2 0 0\n';

/** The log of a running container: tells readers of news, and turns the files over when they are full. */
export class LiveLog {
  readonly directory: string;
  readonly #controlPath: string;
  readonly #retention: Retention;
  readonly #watcher: FSWatcher;
  readonly #complain: (error: unknown) => void;
  /** Number of the file that is being written. */
  number: number;
  ended = false;
  /** The container has ended; readers are told when a turn-over in the middle is done. */
  #over = false;
  /** Grows with everything that readers might want to look at. */
  news = 0;
  #waiting = Promise.withResolvers<void>();
  #checkTimer: NodeJS.Timeout | undefined;
  #turning: Promise<void> = Promise.resolve();
  #tidying: Promise<void> = Promise.resolve();

  private constructor(
    target: { readonly directory: string; readonly controlPath: string },
    retention: Retention,
    number: number,
    complain: (error: unknown) => void,
  ) {
    this.directory = target.directory;
    this.#controlPath = target.controlPath;
    this.#retention = retention;
    this.number = number;
    this.#complain = complain;
    this.#watcher = watch(this.directory, (_, name) => {
      if (name !== currentName) return;
      this.#tell();
      this.#checkSoon();
    });
  }

  static async open(
    target: { readonly directory: string; readonly controlPath: string },
    retention: Retention,
    complain: (error: unknown) => void,
  ): Promise<LiveLog> {
    const log = new LiveLog(target, retention, await currentNumber(target.directory), complain);
    // An agent that died while it turned the file over has left conmon writing to the closed one.
    if (!existsSync(join(log.directory, currentName))) log.#askToReopen();
    log.#checkSoon();
    return log;
  }

  /** Resolves when there is more news than the reader has seen, or the signal aborts. */
  async changed(seen: number, signal?: AbortSignal): Promise<void> {
    if (this.news !== seen || this.ended) return;
    const { promise } = this.#waiting;
    await (signal === undefined ? promise : untilAborted(promise, signal).catch(() => undefined));
  }

  #tell(): void {
    this.news += 1;
    this.#waiting.resolve();
    this.#waiting = Promise.withResolvers<void>();
  }

  /** All that the container wrote is in the file. */
  async end(): Promise<void> {
    this.#over = true;
    clearTimeout(this.#checkTimer);
    await this.#turning;
    await this.#tidying;
    this.#watcher.close();
    this.ended = true;
    this.#tell();
  }

  /** Runs a task while the files keep their names. */
  undisturbed<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#turning.then(task);
    this.#turning = result.then(
      () => undefined,
      () => undefined,
    );
    return result;
  }

  #checkSoon(): void {
    if (this.#retention.bytesMax === Infinity) return;
    this.#checkTimer ??= setTimeout(() => {
      this.#checkTimer = undefined;
      void this.undisturbed(() => this.#turnIfFull()).catch(this.#complain);
    }, checkPeriodMs).unref();
  }

  async #turnIfFull(): Promise<void> {
    const path = join(this.directory, currentName);
    const length = await stat(path)
      .then(({ size }) => size)
      .catch(() => 0);
    if (length <= this.#retention.bytesMax || this.ended) return;
    await rename(path, join(this.directory, segmentName(this.number)));
    if (this.#askToReopen()) await appears(path, () => this.#over);
    this.number += 1;
    this.#tell();
    this.#tidying = this.#tidying.then(() => this.#tidy()).catch(this.#complain);
  }

  /** conmon closes the old file before it opens the new one, so that nothing is written to the old one after. */
  #askToReopen(): boolean {
    let descriptor = -1;
    try {
      descriptor = openSync(this.#controlPath, constants.O_WRONLY | constants.O_NONBLOCK);
      return writeSync(descriptor, reopenMessage) > 0;
    } catch {
      return false;
    } finally {
      if (descriptor !== -1) closeSync(descriptor);
    }
  }

  async #tidy(): Promise<void> {
    const closed = await closedSegments(this.directory);
    const keep = Math.max(0, this.#retention.filesMax - 1);
    const kept = keep === 0 ? [] : closed.slice(-keep);
    if (keep === 0 && closed.length > 0) await reserveNumber(this.directory, Math.max(...closed)).catch(this.#complain);
    for (const number of closed.slice(0, closed.length - kept.length)) await deleteSegment(this.directory, number);
    if (!this.#retention.compress) return;
    for (const number of kept) {
      if (existsSync(join(this.directory, segmentName(number)))) await compressSegment(this.directory, number);
    }
  }
}

/** A conmon whose container has just ended makes no new file: the next run does. Neither does one that hangs, until it goes on. */
async function appears(path: string, isOver: () => boolean): Promise<void> {
  const deadline = Date.now() + reopenMsMax;
  while (!existsSync(path) && !isOver() && Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, askAgainMs));
  }
}
