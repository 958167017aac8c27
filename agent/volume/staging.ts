import { hash, randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue } from '../../proto/base/index.ts';
import { fsyncPath, readJsonIfValid, writeFileAtomic } from '../host/index.ts';
import type { DataPaths } from './data-paths.ts';
import type { StorageDriver } from './driver.ts';
import { Swap, type SwapPaths, type SwapState } from './swap.ts';
import type { VolumeSnapshot, VolumeStoreOptions } from './types.ts';

/** The prefix of staging entries in the store's directory. It cannot collide with a volume, whose name never starts with a dot. */
export const temporaryPrefix = '.new-';

const journalSuffix = '.swap';

type SwapRecord = SwapPaths & SwapState;
type StagingOptions = Pick<VolumeStoreOptions, 'root' | 'pool' | 'log'> & {
  readonly driver: StorageDriver;
  readonly data: DataPaths;
};

function mapPaths({ incoming, live, kept }: SwapPaths, map: (path: string) => string): SwapPaths {
  return { incoming: map(incoming), live: map(live), kept: map(kept) };
}

/**
 * Manages the entries of the store's directory that are being built or deleted. A restart deletes them, except those of a swap that cannot
 * be reverted.
 */
export class Staging {
  readonly #options: StagingOptions;
  readonly #deletions = new SerialQueue();

  constructor(options: StagingOptions) {
    this.#options = options;
  }

  pathOf(key?: string): string {
    const id = key === undefined ? randomBytes(8).toString('hex') : hash('sha256', key).slice(0, 32);
    return join(this.#options.root, `${temporaryPrefix}${id}`);
  }

  /**
   * Reverts the swaps that a crash has interrupted, and deletes leftover staging entries, including those of a restore inside a subvolume.
   */
  async clear(): Promise<void> {
    const { root, driver, pool } = this.#options;
    const inside = (directory: string): string[] =>
      driver.list(directory).flatMap((name) => (name.startsWith(temporaryPrefix) ? [join(directory, name)] : []));
    const spared: string[] = [];
    for (const file of inside(root).filter((path) => path.endsWith(journalSuffix))) {
      const record = readJsonIfValid<SwapRecord>(file);
      if (record === undefined) continue;
      await this.#resumeSwap(file, record).catch((err: unknown) => {
        this.#options.log?.warn({ err, path: record.live, kept: record.kept }, 'cannot take back an interrupted swap');
        // Keep the swap's journal and the old data, so that the agent's next start tries the revert again. Do not retry a swap inside a
        // mount point, where containers may have written by then.
        if (record.moving === undefined) spared.push(file, record.kept);
      });
    }
    for (const path of inside(root).filter((one) => !spared.includes(one)))
      await this.#delete(path).catch((error: unknown) => this.#warn(error));
    const paths = driver.list(root).flatMap((name) => (name.startsWith('.') ? [] : [join(root, name)]));
    for (const path of paths.filter((one) => pool?.holds(one) === true && driver.exists(one)).flatMap(inside))
      await driver.remove(path).catch((error: unknown) => this.#warn(error));
  }

  async swap(paths: SwapPaths, requireUnused?: () => void): Promise<void> {
    const file = this.pathOf() + journalSuffix;
    const record = { ...paths };
    try {
      await this.#swapOf(file, record).apply(requireUnused);
    } finally {
      await this.#endSwap(file, record);
    }
  }

  /**
   * Creates a subvolume in the btrfs pool, or returns false if the pool is unavailable. The volume then works outside the pool, and the
   * later attempt to move it into the pool reports the problem.
   */
  async tryPool(path: string): Promise<boolean> {
    const { pool, log } = this.#options;
    if (pool === undefined) return false;
    try {
      await pool.reserve(0);
    } catch (error) {
      log?.warn({ err: error }, 'cannot create a volume in the pool');
      return false;
    }
    await pool.create(path);
    return true;
  }

  async snapshot(from: string): Promise<VolumeSnapshot> {
    const path = this.pathOf();
    await this.#options.pool?.create(path, { from, isReadOnly: true }).catch(async (error: unknown) => {
      await this.discard(path);
      throw error;
    });
    return { path: join(this.#options.driver.resolve(path), '_data'), release: () => this.discard(path) };
  }

  /** Deletes an entry. It is renamed first, so that its name is free at once even if the deletion fails. */
  async discard(path: string): Promise<void> {
    const trash = this.#toTrash(path);
    if (trash !== undefined) await this.#delete(trash);
  }

  /** Like `discard`, but deletes the files in the background. Use it when a service is waiting. */
  discardLater(path: string): void {
    const trash = this.#toTrash(path);
    if (trash === undefined) return;
    const remove = async (): Promise<void> => {
      await fsyncPath(this.#options.root);
      await this.#delete(trash);
    };
    this.#deletions.run(remove).catch((error: unknown) => this.#warn(error));
  }

  async settled(): Promise<void> {
    await this.#deletions.settled();
  }

  #swapOf(file: string, record: SwapRecord): Swap {
    const onHost = mapPaths(record, (path) => this.#options.data.hostPathOf(path));
    const write = async (state: SwapState): Promise<void> => {
      await writeFileAtomic(file, JSON.stringify({ ...record, ...state, ...onHost }));
      Object.assign(record, state);
    };
    return new Swap(record, this.#options.driver, { read: () => record, write });
  }

  async #resumeSwap(file: string, record: SwapRecord): Promise<void> {
    using place = this.#options.data.open(record.live, 'entry');
    await this.#endSwap(file, { ...record, ...mapPaths(record, (path) => place.beside(path)) });
  }

  async #endSwap(file: string, record: SwapRecord): Promise<void> {
    const swap = this.#swapOf(file, record);
    if (!swap.isComplete) await swap.revert();
    await rm(file, { force: true });
    // Sync the journal's removal, so that a power failure cannot bring back a journal whose paths have been reused.
    await fsyncPath(this.#options.root);
  }

  #toTrash(path: string): string | undefined {
    const { driver, pool } = this.#options;
    if (!driver.exists(path) && pool?.holds(path) !== true) return undefined;
    const trash = this.pathOf();
    driver.rename(path, trash);
    return trash;
  }

  async #delete(path: string): Promise<void> {
    const { driver, pool, root } = this.#options;
    if (pool?.holds(path) !== true) await driver.remove(path);
    else if (pool.isMounted) {
      // Sync the store's directory first. The pool is another file system, so a power failure could otherwise bring back the name of a
      // deleted subvolume.
      await fsyncPath(root);
      await pool.remove(path);
    }
  }

  #warn(error: unknown): void {
    this.#options.log?.warn({ err: error }, 'cannot delete the files of a former volume');
  }
}
