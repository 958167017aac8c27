import { join } from 'node:path';
import { SerialQueue } from '../../proto/base/index.ts';
import type { StorageEntry } from '../../proto/gen/tallship/v1/StorageEntry.ts';
import type { StorageInventory } from '../../proto/gen/tallship/v1/StorageInventory.ts';
import { isWithin } from '../../proto/model/images/content.ts';
import { dataMountsOf, defaultOptions, isBindSource, sourceOnNode, type MountOwner } from '../../proto/model/index.ts';
import { readJsonIfValid, writeFileAtomic } from '../host/index.ts';
import { StorageInspector } from './storage/inspect.ts';
import type { NodeStorage, NodeStorageOptions } from './storage/node-storage.ts';

export interface FoundPathsOptions extends Pick<
  NodeStorageOptions,
  'stateDirectory' | 'node' | 'volumes' | 'content' | 'log'
> {
  readonly storage: Pick<NodeStorage, 'inventory'>;
}

/**
 * Remembers which bind-mounted paths had their files before the cluster used them. Such a path belongs to the host, whose other programs
 * may use it, so it is never deleted. A path that a task has filled, or that a move, a restore or a copy has delivered, is the cluster's.
 */
export class FoundPaths {
  readonly #options: FoundPathsOptions;
  readonly #file: string;
  /** Whether each path was found. */
  readonly #records: Map<string, boolean>;
  readonly #writes = new SerialQueue();
  #isStarted = false;

  constructor(options: FoundPathsOptions) {
    this.#options = options;
    this.#file = join(options.stateDirectory, 'agent/found-paths.json');
    this.#records = new Map(readJsonIfValid<[string, boolean][]>(this.#file));
  }

  /** Call it once the storage has started. The paths of an agent that kept no such records count as found, because they may have been. */
  async start(): Promise<void> {
    const { entries } = this.#options.storage.inventory();
    const unknown = entries
      .filter(({ source, state, keptFrom }) => isBindSource(source) && state !== 'STORAGE_REMOVED' && !keptFrom)
      .filter(({ source }) => !this.#records.has(source) && !this.#isManaged(source));
    this.#isStarted = true;
    await this.#store(unknown.map(({ source }) => [source, true])).catch((error: unknown) =>
      // An agent must start on a full disk too. Its next start finds the same paths.
      this.#options.log.warn({ err: error }, 'cannot record the paths that belong to the host'),
    );
  }

  /** Examines the paths of a task, before anything is created there for it. */
  async examine(task: MountOwner): Promise<void> {
    const { node, storage, volumes } = this.#options;
    const paths = dataMountsOf(task, defaultOptions)
      .map(({ source }) => sourceOnNode(source, node))
      .filter((path) => isBindSource(path) && !this.#isManaged(path));
    if (paths.length === 0) return;
    const { entries } = storage.inventory();
    const inspector = new StorageInspector(volumes.driver);
    const wasFound = (path: string): boolean => {
      // Data that the storage has begun to track since the start, and without a task, was delivered.
      if (entries.some(({ source, state }) => source === path && state === 'STORAGE_USED'))
        return this.#records.get(path) ?? !this.#isStarted;
      return !['STORAGE_ABSENT', 'STORAGE_EMPTY'].includes(inspector.pathState(path, undefined));
    };
    await this.#store(paths.map((path) => [path, wasFound(path)]));
  }

  /** Records the paths that a stack takes over from another program, whoever has created them. */
  add(paths: readonly string[]): Promise<void> {
    return this.#store(paths.map((path) => [path, true]));
  }

  /** Whether the entry is a found path, contains one or is a part of one. What the cluster has set aside is its own. */
  covers({ source, keptFrom }: Pick<StorageEntry, 'source' | 'keptFrom'>): boolean {
    if (!isBindSource(source) || keptFrom !== undefined) return false;
    return this.#records
      .entries()
      .some(([path, wasFound]) => wasFound && (isWithin(path, source) || isWithin(source, path)));
  }

  /** Sets `isFound` in an inventory, so that the managers suggest no deletion that this node would refuse. */
  markIn(inventory: StorageInventory): StorageInventory {
    const entries = inventory.entries.map((entry) => (this.covers(entry) ? { ...entry, isFound: true } : entry));
    return { ...inventory, entries };
  }

  #isManaged(path: string): boolean {
    return isWithin(path, this.#options.content.files.projectsDirectory);
  }

  async #store(records: readonly (readonly [string, boolean])[]): Promise<void> {
    const changed = records.filter(([path, wasFound]) => this.#records.get(path) !== wasFound);
    if (changed.length === 0) return;
    for (const [path, wasFound] of changed) this.#records.set(path, wasFound);
    await this.#writes.run(() => writeFileAtomic(this.#file, JSON.stringify([...this.#records])));
  }
}
