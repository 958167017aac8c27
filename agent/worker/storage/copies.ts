import type { Clock } from '../../../proto/base/index.ts';
import type { CopyMark } from '../../../proto/gen/tallship/v1/CopyMark.ts';
import type { StorageState as SourceState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import { boundDirectoryOf } from '../../../proto/model/data/bound-directory.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import type { VolumeStore } from '../../volume/index.ts';
import type { StorageInspector } from './inspect.ts';
import type { CopyRecord, StorageState } from './state.ts';

export interface CopiesOptions {
  readonly state: StorageState;
  readonly inspector: StorageInspector;
  readonly volumes: VolumeStore;
  readonly clock: Clock;
  readonly onDatabase: (source: string) => void;
}

/**
 * The delay between searches for a database in a copy. It grows over time, because most databases are created right after their container
 * starts.
 */
const searchDelayMsMin = 500;
const searchDelayMsMax = 15_000;
const searchDelayFactor = 1.3;

/**
 * Remembers what this node's copy of each volume or host path has held, and whether that copy is current. Copies are keyed by their name or
 * path on this node.
 */
export class Copies {
  readonly #options: CopiesOptions;
  readonly #records: StorageState['copies'];
  /** The IDs of the running containers that use each volume or host path. */
  readonly #users = new Map<string, Set<string>>();
  readonly #searches = new Map<string, () => void>();

  constructor(options: CopiesOptions) {
    this.#options = options;
    this.#records = options.state.copies;
  }

  get(source: string): CopyRecord {
    return this.#records.get(source) ?? {};
  }

  update(source: string, changes: CopyRecord): void {
    this.#records.set(source, { ...this.get(source), ...changes });
  }

  isInUse(source: string): boolean {
    return this.#users.has(source);
  }

  /**
   * Whether this node's copy was given up or replaced after the time in `mark`, the leader's record of when the copy became the current
   * one.
   */
  isOlderThan(source: string, mark: CopyMark | undefined): boolean {
    const own = this.get(source).mark;
    return own?.isStale === true && own.sinceMs >= (mark?.sinceMs ?? 0);
  }

  /**
   * Stores the leader's record of when this node's copy became the current one, and whether it is outdated (`CopyMark`). An older record is
   * ignored, because a leader that was restored from a snapshot repeats old ones.
   */
  mark(source: string, mark: CopyMark): void {
    const own = this.get(source).mark;
    if (mark.sinceMs < (own?.sinceMs ?? 0) || this.isOlderThan(source, mark)) return;
    const slot = mark.isStale ? own?.slot : mark.slot;
    this.update(source, {
      mark: { sinceMs: mark.sinceMs, isStale: mark.isStale, ...(slot !== undefined && { slot }) },
    });
    if (mark.database !== undefined && this.get(source).database === undefined)
      this.update(source, { database: mark.database });
    // If the copy has newly become the current one, record its file system again, because a user has adopted the copy, perhaps after moving
    // it to another disk.
    if (mark.sinceMs > (own?.sinceMs ?? 0) && this.#isFilled(source)) this.#noteFileSystem(source);
  }

  /** Resets the record for a new copy, which a task is about to create or a move has delivered. */
  reset(source: string): void {
    const { mark, anonymous, isImported } = this.get(source);
    this.#records.set(source, { mark: mark?.isStale === true ? undefined : mark, anonymous, isImported });
  }

  /** Returns a copy's state, corrected by its history. For example, an empty directory that once held data counts as absent. */
  stateOf(source: string, seen: SourceState): SourceState {
    const { mark, mountPoint = '/' } = this.get(source);
    if (seen !== 'STORAGE_USED' && seen !== 'STORAGE_EMPTY' && seen !== 'STORAGE_UNMOUNTED') return seen;
    if (seen !== 'STORAGE_UNMOUNTED' && this.#options.inspector.isMounted(mountPoint))
      return this.#wasEmptied(source) ? 'STORAGE_ABSENT' : seen;
    if (mark?.isStale === false) return 'STORAGE_UNMOUNTED';
    if (this.#isFilled(source)) return 'STORAGE_USED';
    // An outdated copy on an unmounted disk counts as absent, because nobody waits for the disk of a copy that was given up.
    return mark === undefined ? 'STORAGE_UNMOUNTED' : 'STORAGE_ABSENT';
  }

  started(containerId: string, sources: readonly string[]): void {
    for (const source of sources.filter((one) => this.#pathOf(one) !== undefined)) {
      this.#users.set(source, (this.#users.get(source) ?? new Set<string>()).add(containerId));
      if (!isBindSource(source) && this.#options.inspector.isMounted(this.get(source).mountPoint ?? '/'))
        this.#noteFileSystem(source);
      if (this.get(source).isImported === true) this.update(source, { isImported: undefined });
      // Forget that the copy had content while a container runs, because the container may empty its own directory, which is not a loss of
      // data.
      if (this.get(source).wasFilled === true && this.#isFilled(source)) this.update(source, { wasFilled: false });
      this.#keepSearching(source, searchDelayMsMin);
    }
  }

  /**
   * Records that a container has stopped. `isOutput` means that it has finished its work, so that the files it wrote may be removed from
   * the host without counting as lost data.
   */
  stopped(containerId: string, sources: readonly string[], isOutput: boolean): void {
    for (const source of sources) {
      const users = this.#users.get(source);
      users?.delete(containerId);
      this.search(source);
      if (users !== undefined && users.size > 0) continue;
      this.#users.delete(source);
      this.#cancelSearch(source);
      if (users !== undefined) this.update(source, { usedAtMs: Math.floor(this.#options.clock.now()) });
      if (!isOutput && this.#isFilled(source)) this.update(source, { wasFilled: true });
    }
  }

  /** Searches the copy for a database. A database that is found is remembered for as long as the copy exists. */
  search(source: string): void {
    const known = this.get(source).database;
    const path = known === 'DATABASE_SERVER' ? undefined : this.#pathOf(source);
    const database = path === undefined ? undefined : this.#options.volumes.databaseIn(path);
    if (database === undefined || database === known) return;
    this.update(source, { database });
    this.#options.onDatabase(source);
  }

  stop(): void {
    for (const source of this.#searches.keys()) this.#cancelSearch(source);
  }

  #keepSearching(source: string, delayMs: number): void {
    this.#cancelSearch(source);
    this.search(source);
    if (this.get(source).database === 'DATABASE_SERVER') return;
    const nextMs = Math.min(Math.round(delayMs * searchDelayFactor), searchDelayMsMax);
    const cancel = this.#options.clock.after(delayMs, () => this.#keepSearching(source, nextMs));
    this.#searches.set(source, cancel);
  }

  #cancelSearch(source: string): void {
    this.#searches.get(source)?.();
    this.#searches.delete(source);
  }

  /**
   * Whether a copy that held data or a database is now empty. Only the copies that the cluster has recorded, which have a `mark`, count.
   */
  #wasEmptied(source: string): boolean {
    const { mark, database, wasFilled = false } = this.get(source);
    if (mark === undefined || (database === undefined && !wasFilled)) return false;
    const { inspector, volumes } = this.#options;
    const volume = volumes.find(source);
    // A volume on a device of its own never counts as emptied, because its content is visible only while it is mounted.
    if (volume !== undefined && Object.keys(volume.options).length > 0 && !boundDirectoryOf(volume)) return false;
    const path = this.#pathOf(source);
    if (path === undefined || (isBindSource(source) && database === undefined && inspector.isVolatile(path)))
      return false;
    return !inspector.isFilled(path);
  }

  #noteFileSystem(source: string): void {
    const { inspector, volumes, state } = this.#options;
    const [volume, tracked] = [volumes.find(source), state.paths.get(source)];
    const directory = volume && boundDirectoryOf(volume);
    if (directory !== undefined) this.update(source, { mountPoint: inspector.mountPointOf(directory) });
    if (tracked !== undefined) state.paths.set(source, { ...tracked, mountPoint: inspector.mountPointOf(source) });
  }

  #isFilled(source: string): boolean {
    const path = this.#pathOf(source);
    return path !== undefined && this.#options.inspector.isFilled(path);
  }

  /** The host path of a volume's or bind mount's content, or undefined unless that content is stored on this node. */
  #pathOf(source: string): string | undefined {
    const { inspector, volumes } = this.#options;
    if (isBindSource(source)) return inspector.isLocal(source) && !volumes.data.leadsOut(source) ? source : undefined;
    const volume = volumes.find(source);
    if (volume === undefined || inspector.unpinnedState(volume) !== undefined) return undefined;
    return boundDirectoryOf(volume) ?? volume.path;
  }
}
