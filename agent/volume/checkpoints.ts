import { join } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import { fsyncPath } from '../host/index.ts';
import { tryRename, type StorageDriver } from './driver.ts';
import type { Staging } from './staging.ts';
import type { CheckpointStore, VolumeStoreOptions } from './types.ts';

/**
 * The prefix of a checkpoint's copies; no volume's name starts with a dot. They stay in the store's directory, because the link to a
 * subvolume of the pool is relative.
 */
export const checkpointPrefix = '.checkpoint-';

function checkpointOf(name: string): string {
  return name.replace(/-\d+$/, '');
}

/** The copies that the node has of one checkpoint. */
export interface Evictable {
  readonly id: string;
  readonly names: readonly string[];
  readonly isGuarded: boolean;
}

interface CheckpointsOptions extends Pick<VolumeStoreOptions, 'root' | 'pool'> {
  readonly driver: StorageDriver;
  readonly staging: Staging;
}

/** Keeps the copies that deploys make for checkpoints. Each is laid out like a volume, but no container can mount it. */
export class Checkpoints implements CheckpointStore {
  readonly #options: CheckpointsOptions;
  readonly #names = new Set<string>();
  /** How many restores are reading each copy. */
  readonly #readers = new Map<string, number>();
  readonly #holds = new Map<string, readonly string[]>();
  readonly #evictedLast = new Map<string, readonly string[]>();
  #unguarded = new Set<string>();
  readonly #listeners = new Set<() => void>();

  constructor(options: CheckpointsOptions) {
    this.#options = options;
  }

  open(): void {
    const { driver, root } = this.#options;
    for (const entry of driver.list(root))
      if (entry.startsWith(checkpointPrefix)) this.#names.add(entry.slice(checkpointPrefix.length));
  }

  list(): string[] {
    return [...this.#names].toSorted();
  }

  unguarded(): string[] {
    return [...this.#unguarded.intersection(this.#names)].toSorted();
  }

  unguard(names: readonly string[]): void {
    this.#unguarded = new Set(names);
    this.#notify();
  }

  /** The checkpoints that may be deleted for space, in the order of their eviction. */
  evictable(): Evictable[] {
    const held = new Set([...this.#readers.keys(), ...[...this.#holds.values()].flat()].map(checkpointOf));
    const last = new Set([...this.#evictedLast.values()].flat().map(checkpointOf));
    return [...Map.groupBy(this.list(), checkpointOf)]
      .filter(([id]) => !held.has(id))
      .map(([id, names]) => ({ id, names, isGuarded: names.some((name) => !this.#unguarded.has(name)) }))
      .toSorted((a, b) => Number(last.has(a.id)) - Number(last.has(b.id)) || Number(a.isGuarded) - Number(b.isGuarded));
  }

  hold(holder: string, names: readonly string[]): void {
    this.#holds.set(holder, [...new Set([...(this.#holds.get(holder) ?? []), ...names])]);
  }

  evictLast(holder: string, names: readonly string[]): void {
    this.#evictedLast.set(holder, names);
  }

  release(holder: string): void {
    this.#evictedLast.delete(holder);
    this.#holds.delete(holder);
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  pathOf(name: string): string {
    if (!/^[\da-z-]{1,64}$/.test(name))
      throw new AppError('invalid', `invalid checkpoint name ${JSON.stringify(name)}`);
    return join(this.#options.root, checkpointPrefix + name);
  }

  async add(name: string, staged: string): Promise<void> {
    const { driver, root } = this.#options;
    driver.rename(staged, this.pathOf(name));
    this.#names.add(name);
    await fsyncPath(root);
    this.#notify();
  }

  async read<T>(name: string, work: (path: string) => Promise<T>): Promise<T> {
    if (!this.#names.has(name)) throw new AppError('failedPrecondition', 'the checkpoint has been deleted');
    this.#readers.set(name, (this.#readers.get(name) ?? 0) + 1);
    try {
      return await work(join(this.#options.driver.resolve(this.pathOf(name)), '_data'));
    } finally {
      const left = (this.#readers.get(name) ?? 1) - 1;
      if (left === 0) this.#readers.delete(name);
      else this.#readers.set(name, left);
    }
  }

  lend(name: string, to: string): boolean {
    return tryRename(this.#options.driver, this.#dataOf(name), to);
  }

  /** An entry without data is the only record of a loan, so no crash can set the two apart. */
  async endLoan(name: string, from?: string): Promise<void> {
    const { driver, pool } = this.#options;
    const [path, data] = [this.pathOf(name), this.#dataOf(name)];
    // A snapshot is never lent, and seems to lack its data while the pool is not mounted.
    if (!this.#names.has(name) || pool?.holds(path) === true || driver.exists(data)) return;
    if (from !== undefined && driver.exists(from)) {
      driver.rename(from, data);
      await fsyncPath(path);
    } else await this.remove(name);
  }

  async remove(name: string): Promise<boolean> {
    if (this.#readers.has(name)) return false;
    const { driver, staging } = this.#options;
    const path = this.pathOf(name);
    if (!this.#names.delete(name)) return true;
    try {
      await staging.discard(path);
    } finally {
      if (driver.exists(path)) this.#names.add(name);
      this.#notify();
    }
    return true;
  }

  #dataOf(name: string): string {
    return join(this.pathOf(name), '_data');
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
