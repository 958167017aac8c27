import { setTimeout as sleep } from 'node:timers/promises';
import { rm } from 'node:fs/promises';
import type { Cipher } from '../../../proto/base/cipher.ts';
import { SerialQueue } from '../../../proto/base/index.ts';
import type { HardState } from '../core/index.ts';
import { isNoSpace, writeAll, writeAllSync } from '../files.ts';
import { alignUp, encodeHeader, frameHeaderBytes } from './frame.ts';
import { encryptPayload } from './payload.ts';
import { reencryptSegment } from './reencrypt.ts';
import { encodeRecords, type LogRecord } from './record.ts';
import { createSegment, firstFrameAt, type Segment } from './segment.ts';
import type { LogIndex } from './log-index.ts';

export interface LogFileOptions {
  readonly directory: string;
  readonly segmentBytes: number;
  readonly cipher?: Cipher | undefined;
  /** Called when there is no space for the next segment, or space again. Writes in flight usually still fit. */
  readonly onFull: (full: boolean) => void;
}

/** A finished segment and its highest index. */
export interface OldSegment {
  readonly path: string;
  readonly lastIndex: number;
}

/** The position at which writing resumes. */
export interface LogEnd {
  readonly nextSegment: number;
  readonly nextSequence: number;
  readonly old: readonly OldSegment[];
  readonly hardState: HardState;
  readonly logIndex: LogIndex;
}

const fullRetryMs = 1000;
/**
 * Below this latency, a synchronous write is cheaper than a round trip through the thread pool. Large writes would block the
 * event loop for too long.
 */
const quick = { ms: 1, bytes: 64 * 1024 };
/**
 * A write is synchronous only this soon after another. A disk can become slow at any time, and a blocked event loop sends no heartbeats,
 * so older measurements are not trusted.
 */
const measurementAgeMsMax = 100;
/** Weight of the latest write in the moving average. */
const latestWeight = 1 / 8;

/** The log's writer. Only one `write` may run at a time; the caller batches records meanwhile. */
export class LogFile {
  /** Locates written entries for reading. */
  readonly logIndex: LogIndex;
  readonly #options: LogFileOptions;
  readonly #closing = new AbortController();
  #segment: Segment;
  #offset = firstFrameAt;
  #sequence: number;
  #hardState: HardState;
  #lastIndex = 0;
  #old: OldSegment[];
  /** Preallocated when the current segment is half full. */
  #next: Promise<Segment> | undefined;
  /** Deletions and rewrites of finished segments. */
  readonly #queue = new SerialQueue();
  /** A failed write may be partly on disk. Overwriting its start would make the rest look like corruption at the next startup. */
  #isBroken = false;
  /** Moving average of the write latency. */
  #averageMs = quick.ms;
  #measuredAtMs = -Infinity;

  private constructor(options: LogFileOptions, segment: Segment, end: LogEnd) {
    this.#options = options;
    this.#segment = segment;
    this.#sequence = end.nextSequence;
    this.#hardState = end.hardState;
    this.#old = [...end.old];
    this.logIndex = end.logIndex;
  }

  /** Starts a new segment. Rejects if the disk is full. */
  static async start(options: LogFileOptions, end: LogEnd): Promise<LogFile> {
    const segment = await createSegment(
      options.directory,
      end.nextSegment,
      options.segmentBytes,
      options.cipher !== undefined,
    );
    return new LogFile(options, segment, end);
  }

  /**
   * Resolves when the records are durable. Waits while the disk is full; rejects when it fails, and then nothing more
   * may be written.
   */
  async write(records: readonly LogRecord[]): Promise<void> {
    if (this.#isBroken) throw new Error('cannot append to the log after a failed write');
    let payload = this.#encode(records);
    if (this.#offset > firstFrameAt && !this.#fits(payload)) {
      await this.#rotate();
      payload = this.#encode(records);
    }
    // Larger than a whole segment: the file grows.
    const header = encodeHeader(this.#segment.salt, this.#sequence, payload);
    const start = performance.now();
    // Cleared when the write completes.
    this.#isBroken = true;
    await this.#retryWhileFull(() => writeAll(this.#segment.file, [header, payload], this.#offset));
    this.#isBroken = false;
    this.#recordWrite(records, header.length + payload.length, start);
  }

  /** A synchronous `write`, if that is faster. Returns false if the caller must use `write`. Throws on a disk failure. */
  tryWriteSync(records: readonly LogRecord[]): boolean {
    if (this.#averageMs >= quick.ms || performance.now() - this.#measuredAtMs > measurementAgeMsMax) return false;
    const payload = this.#encode(records);
    if (payload.length >= quick.bytes || !this.#fits(payload)) return false;
    const header = encodeHeader(this.#segment.salt, this.#sequence, payload);
    const start = performance.now();
    this.#isBroken = true;
    const isWhole = writeAllSync(this.#segment.file, [header, payload], this.#offset);
    this.#isBroken = false;
    if (!isWhole) return false;
    this.#recordWrite(records, header.length + payload.length, start);
    return true;
  }

  #fits(payload: Buffer): boolean {
    return this.#offset + frameHeaderBytes + payload.length <= this.#segment.bytes;
  }

  /** A segment's first frame repeats the hard state, so that older segments can be deleted. */
  #encode(records: readonly LogRecord[]): Buffer {
    const isFirst = this.#offset === firstFrameAt;
    const payload = encodeRecords(isFirst ? [{ entries: [], hardState: this.#hardState }, ...records] : records);
    return encryptPayload(payload, this.#sequence, this.#options.cipher);
  }

  #recordWrite(records: readonly LogRecord[], bytes: number, startMs: number): void {
    this.#measuredAtMs = performance.now();
    this.#averageMs += (this.#measuredAtMs - startMs - this.#averageMs) * latestWeight;
    this.#sequence += 1;
    const { path, salt, isEncrypted } = this.#segment;
    const start = this.#offset;
    this.#offset = alignUp(start + bytes);
    this.logIndex.note({ path, salt, isEncrypted, start, end: this.#offset }, records);
    for (const { entries, hardState } of records) {
      this.#hardState = hardState ?? this.#hardState;
      this.#lastIndex = Math.max(this.#lastIndex, entries.at(-1)?.index ?? 0);
    }
    if (this.#offset > this.#segment.bytes / 2) this.#prepareNext();
  }

  #prepareNext(): void {
    const { directory, segmentBytes } = this.#options;
    const number = this.#segment.number + 1;
    this.#next ??= this.#retryWhileFull(() =>
      createSegment(directory, number, segmentBytes, this.#segment.isEncrypted),
    );
    // The error surfaces when the segment is needed.
    this.#next.catch(() => undefined);
  }

  async #rotate(): Promise<void> {
    this.#prepareNext();
    const next = await this.#next;
    if (next === undefined) throw new Error('no log segment was preallocated');
    const { path, file } = this.#segment;
    this.#old.push({ path, lastIndex: this.#lastIndex });
    this.#segment = next;
    this.#next = undefined;
    this.#offset = firstFrameAt;
    this.#lastIndex = 0;
    await file.close();
  }

  async #retryWhileFull<T>(action: () => Promise<T>): Promise<T> {
    for (let isFull = false; ;) {
      try {
        const result = await action();
        if (isFull) this.#options.onFull(false);
        return result;
      } catch (error) {
        if (!isNoSpace(error)) throw error;
        if (!isFull) this.#options.onFull(true);
        isFull = true;
        await sleep(fullRetryMs, undefined, { signal: this.#closing.signal, ref: false });
      }
    }
  }

  /** Continues in an empty segment. Not during a `write`. */
  async finishSegment(): Promise<void> {
    if (this.#isBroken || this.#closing.signal.aborted) throw new Error('the log no longer accepts writes');
    if (this.#offset > firstFrameAt) await this.#rotate();
  }

  /** Rewrites finished segments under the current key, while writes go on. Returns whether any needed it. */
  reencrypt(cipher: Cipher): Promise<boolean> {
    return this.#queue.run(async () => {
      let hasChanged = false;
      for (const { path } of this.#old) {
        this.#closing.signal.throwIfAborted();
        if (await reencryptSegment(path, cipher)) hasChanged = true;
      }
      return hasChanged;
    });
  }

  /** Removes the segments that have no entry after `index`. */
  async compact(index: number): Promise<void> {
    this.logIndex.forget(index);
    // Delete sequentially, oldest first, so that the remaining segments are always a suffix of the log.
    await this.#queue.run(() => this.#removeOld(index));
  }

  async #removeOld(index: number): Promise<void> {
    // Until the present segment has a frame, only the old ones hold the hard state.
    while (this.#offset > firstFrameAt && this.#old[0] !== undefined && this.#old[0].lastIndex <= index) {
      await rm(this.#old[0].path, { force: true });
      this.#old.shift();
    }
  }

  /** Makes current and future writes reject instead of waiting for disk space. */
  stopWaiting(): void {
    this.#closing.abort();
  }

  /** After the last write. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#queue.settled();
    const next = await this.#next?.catch(() => undefined);
    await next?.file.close();
    await this.#segment.file.close();
  }
}
