import { join } from 'node:path';
import { SerialQueue } from '../../proto/base/index.ts';
import type { StorageEntry } from '../../proto/gen/tallship/v1/StorageEntry.ts';
import type { StorageInventory } from '../../proto/gen/tallship/v1/StorageInventory.ts';
import type { PathOwner } from '../../proto/model/data/set-aside.ts';
import { isWithin } from '../../proto/model/images/content.ts';
import { dataMountsOf, defaultOptions, isBindSource, sourceOnNode, type MountOwner } from '../../proto/model/index.ts';
import { readJsonIfValid, writeFileAtomic } from '../host/index.ts';
import { StorageInspector } from './storage/inspect.ts';
import type { NodeStorage, NodeStorageOptions } from './storage/node-storage.ts';

export interface FoundPathsOptions extends Pick<NodeStorageOptions, 'stateDirectory' | 'node' | 'volumes' | 'content'> {
  readonly storage: Pick<NodeStorage, 'inventory'>;
}

/**
 * Remembers which bind-mounted paths had their files before the cluster used them. Such a path belongs to the host, whose other programs
 * may use it, so it is never deleted. A path that a task has filled, or that a move, a restore or a copy has delivered, is the cluster's.
 */
export class FoundPaths {
  readonly #options: FoundPathsOptions;
  readonly #file: string;
  readonly #owners: Map<string, PathOwner>;
  readonly #writes = new SerialQueue();
  /** The owner of a path that the storage tracks without a record here. After the start, only a delivery adds such a path. */
  #ownerOfUnrecorded: PathOwner = 'unknown';

  constructor(options: FoundPathsOptions) {
    this.#options = options;
    this.#file = join(options.stateDirectory, 'agent/found-paths.json');
    this.#owners = new Map(readJsonIfValid<[string, PathOwner][]>(this.#file));
  }

  /** Call it once the storage has started. Nothing tells who has filled the paths of an agent that kept no such records. */
  start(): void {
    for (const { source, state, keptFrom } of this.#options.storage.inventory().entries) {
      if (state === 'STORAGE_REMOVED') this.#owners.delete(source);
      else if (isBindSource(source) && keptFrom === undefined) this.#owners.set(source, this.#recordOf(source));
    }
    this.#ownerOfUnrecorded = 'cluster';
  }

  /** Examines the paths of a task before it returns, so call it before anything is created there. Resolves once the result is stored. */
  async examine(task: MountOwner): Promise<void> {
    const { node, storage, volumes } = this.#options;
    const paths = dataMountsOf(task, defaultOptions)
      .map(({ source }) => sourceOnNode(source, node))
      .filter((path) => isBindSource(path) && !this.#isManaged(path));
    if (paths.length === 0) return;
    const used = storage.inventory().entries.flatMap(({ source, state }) => (state === 'STORAGE_USED' ? source : []));
    const inspector = new StorageInspector(volumes.driver);
    const ownerOf = (path: string): PathOwner => {
      if (used.includes(path)) return this.#recordOf(path);
      if (['STORAGE_ABSENT', 'STORAGE_EMPTY'].includes(inspector.pathState(path, undefined))) return 'cluster';
      // The task of a directory above the path may have written its files.
      const above = used.findLast((source) => isWithin(path, source));
      return above === undefined || this.#recordOf(above) === 'host' ? 'host' : 'unknown';
    };
    await this.#store(paths.map((path) => [path, ownerOf(path)]));
  }

  /** Records the paths that a stack takes over from another program, with all that is in them, whoever has created them. */
  add(paths: readonly string[]): Promise<void> {
    const tracked = this.#options.storage.inventory().entries.flatMap((one) => (one.keptFrom ? [] : one.source));
    const inside = tracked.filter((source) => paths.some((path) => isWithin(source, path)));
    return this.#store([...paths, ...inside].map((path) => [path, 'host']));
  }

  /** A directory that contains a path of the host is the host's too. Volumes and what the cluster has set aside are its own. */
  ownerOf({ source, keptFrom }: Pick<StorageEntry, 'source' | 'keptFrom'>): PathOwner {
    if (!isBindSource(source) || keptFrom !== undefined) return 'cluster';
    const hasFound = this.#owners.entries().some(([path, owner]) => owner === 'host' && isWithin(path, source));
    return hasFound ? 'host' : this.#recordOf(source);
  }

  /** Sets `isFound` in an inventory, so that the managers suggest deleting only the cluster's own paths. */
  markIn(inventory: StorageInventory): StorageInventory {
    const entries = inventory.entries.map((one) => (this.ownerOf(one) === 'cluster' ? one : { ...one, isFound: true }));
    return { ...inventory, entries };
  }

  #recordOf(path: string): PathOwner {
    return this.#owners.get(path) ?? (this.#isManaged(path) ? 'cluster' : this.#ownerOfUnrecorded);
  }

  #isManaged(path: string): boolean {
    return isWithin(path, this.#options.content.files.projectsDirectory);
  }

  async #store(records: readonly (readonly [string, PathOwner])[]): Promise<void> {
    const changed = records.filter(([path, owner]) => this.#owners.get(path) !== owner);
    if (changed.length === 0) return;
    for (const [path, owner] of changed) this.#owners.set(path, owner);
    await this.#writes.run(() => writeFileAtomic(this.#file, JSON.stringify([...this.#owners])));
  }
}
