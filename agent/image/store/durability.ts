import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../proto/base/index.ts';
import { runOrThrow } from '../../host/index.ts';
import type { ImageLog } from '../types.ts';

const bootIdPath = '/proc/sys/kernel/random/boot_id';
/** Syncing reaches all of the file system: many small operations share one. */
const syncDelayMs = 3_000;

/**
 * Waiting for the disk after each layer would take longer than unpacking it. So operations end before their data is on the disk;
 * a marker with the boot's id says since when that is so, and goes after a sync in the background. A marker of another boot
 * means that the machine went down in between: then everything newer than the marker must be checked.
 */
export class Durability {
  readonly #root: string;
  readonly #marker: string;
  readonly #log: ImageLog;
  readonly #bootId = readFileSync(bootIdPath, 'utf8').trim();
  #running = 0;
  /** Grows with every write; a sync covers what was written before it began. */
  #generation = 0;
  readonly #clock: Clock;
  #cancelSync: (() => void) | undefined;

  constructor(root: string, clock: Clock, log: ImageLog) {
    this.#clock = clock;
    this.#root = root;
    this.#marker = join(root, 'unsynced');
    this.#log = log;
  }

  /** Time (milliseconds since 1970) from which on files may be damaged; undefined when all is well. */
  damagedSince(): number | undefined {
    const stat = statSync(this.#marker, { throwIfNoEntry: false });
    if (stat === undefined || readFileSync(this.#marker, 'utf8') === this.#bootId) return undefined;
    return stat.mtimeMs;
  }

  /** What an earlier process left is in order now, and on the disk with the next sync: then its marker goes. */
  takeOver(): void {
    if (!existsSync(this.#marker)) return;
    writeFileSync(this.#marker, this.#bootId);
    this.#syncSoon();
  }

  /** Runs work that writes to the store. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    if (!existsSync(this.#marker)) writeFileSync(this.#marker, this.#bootId);
    this.#running++;
    try {
      return await work();
    } finally {
      this.#running--;
      this.#generation++;
      this.#syncSoon();
    }
  }

  close(): void {
    this.#cancelSync?.();
  }

  #syncSoon(): void {
    this.#cancelSync?.();
    this.#cancelSync = this.#clock.after(syncDelayMs, () => void this.#sync());
  }

  async #sync(): Promise<void> {
    const generation = this.#generation;
    try {
      await runOrThrow('sync', ['-f', this.#root]);
      // Whoever wrote meanwhile has armed the timer again.
      if (this.#running === 0 && this.#generation === generation) rmSync(this.#marker, { force: true });
    } catch (error) {
      this.#log.warn({ error }, 'cannot sync the image store to disk');
    }
  }
}
