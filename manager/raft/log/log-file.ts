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
  /**
   * Called with true when the disk has no space for a write or the next segment, and with false when it has space again. Writes in flight
   * usually still fit in the current segment.
   */
  readonly onFull: (full: boolean) => void;
}

/** A log segment file that is no longer written to, and the highest entry index in it. */
export interface OldSegment {
  readonly path: string;
  readonly lastIndex: number;
}

/** The position in the log files at which writing resumes after a restart. */
export interface LogEnd {
  readonly nextSegment: number;
  readonly nextSequence: number;
  readonly old: readonly OldSegment[];
  readonly hardState: HardState;
  readonly logIndex: LogIndex;
}

const fullRetryMs = 1000;
/**
 * The limits for synchronous log writes. Below a latency of `ms`, a synchronous write is cheaper than a round trip through the thread pool.
 * A write of `bytes` or more would block the event loop for too long.
 */
const quick = { ms: 1, bytes: 64 * 1024 };
/**
 * A write may be synchronous only if the disk's latency was measured within this time. Older measurements are not trusted, because a disk
 * can become slow at any time and a blocked event loop sends no heartbeats.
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
  /** The next segment, which is preallocated when the current segment is half full. */
  #next: Promise<Segment> | undefined;
  /** Serializes deletions and rewrites of finished segments. */
  readonly #queue = new SerialQueue();
  /**
   * Set after a failed write, to refuse further writes. The failed write may be partly on disk, and overwriting its start would make the
   * rest look like corruption at the next startup.
   */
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
   * Appends the records and resolves when they are durable. Waits while the disk is full. Rejects on any other write error, after which the
   * log accepts no more writes.
   */
  async write(records: readonly LogRecord[]): Promise<void> {
    if (this.#isBroken) throw new Error('cannot append to the log after a failed write');
    let payload = this.#encode(records);
    if (this.#offset > firstFrameAt && !this.#fits(payload)) {
      await this.#rotate();
      payload = this.#encode(records);
    }
    // A payload that is larger than a whole segment is still written as one frame, and extends the file.
    const header = encodeHeader(this.#segment.salt, this.#sequence, payload);
    const start = performance.now();
    // Mark the log as broken during the write, so that it stays marked if the write throws.
    this.#isBroken = true;
    await this.#retryWhileFull(() => writeAll(this.#segment.file, [header, payload], this.#offset));
    this.#isBroken = false;
    this.#recordWrite(records, header.length + payload.length, start);
  }

  /**
   * Writes the records synchronously if that is expected to be faster. Returns false if the caller must use `write` instead. Throws on a
   * disk failure.
   */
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

  /**
   * Tests the disk by writing a zero over the zeros that follow the last frame, so that the log does not grow and a crash can tear nothing.
   * Waits and rejects as `write` does. Do not call this during a `write`.
   */
  async probe(): Promise<void> {
    const zero = Buffer.alloc(1);
    if (!this.#fits(zero)) await this.#rotate();
    await this.#retryWhileFull(() => writeAll(this.#segment.file, [zero], this.#offset));
  }

  #fits(payload: Buffer): boolean {
    return this.#offset + frameHeaderBytes + payload.length <= this.#segment.bytes;
  }

  /** Encodes and encrypts the payload of a frame. A segment's first frame repeats the hard state, so that older segments can be deleted. */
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
    // Prevent an unhandled rejection. `#rotate` awaits this promise and throws its error when the segment is needed.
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

  /** Finishes the current segment, so that writing continues in an empty segment. Do not call this during a `write`. */
  async finishSegment(): Promise<void> {
    if (this.#isBroken || this.#closing.signal.aborted) throw new Error('the log no longer accepts writes');
    if (this.#offset > firstFrameAt) await this.#rotate();
  }

  /** Re-encrypts the finished segments with the current key, while writes continue. Returns whether any segment was rewritten. */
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
    // Keep the old segments until the current segment has a frame, because until then only they hold the hard state.
    while (this.#offset > firstFrameAt && this.#old[0] !== undefined && this.#old[0].lastIndex <= index) {
      await rm(this.#old[0].path, { force: true });
      this.#old.shift();
    }
  }

  /** Makes current and future writes reject instead of waiting for disk space. */
  stopWaiting(): void {
    this.#closing.abort();
  }

  /** Closes the log's files. Call this only after the last write has finished. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#queue.settled();
    const next = await this.#next?.catch(() => undefined);
    await next?.file.close();
    await this.#segment.file.close();
  }
}
