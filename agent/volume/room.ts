import { noUsage, sumOfUsage, withFreed, type DiskUsage, type Space } from '../../proto/base/free-space.ts';
import { SerialQueue } from '../../proto/base/index.ts';
import { settlesWithin, syncFileSystem } from '../host/index.ts';
import type { Checkpoints, Evictable } from './checkpoints.ts';
import { isSameFileSystem, type StorageDriver } from './driver.ts';
import { SpaceGuard, type Demand, type Room } from './space.ts';
import type { VolumeStoreOptions } from './types.ts';

type RoomOptions = Pick<VolumeStoreOptions, 'root' | 'pool' | 'clock' | 'log'> & {
  readonly driver: StorageDriver;
  readonly checkpoints: Checkpoints;
};

/** A checkpoint's copy, and the index of the demand's path on whose file system it is. */
interface Copy {
  readonly name: string;
  readonly at: number;
}

/** A checkpoint, and those of its copies whose deletion helps a demand. */
interface Candidate extends Evictable {
  readonly copies: readonly Copy[];
}

/** How long to wait for btrfs to free the space of a deleted snapshot. */
const reclaimMsMax = 60_000;
/** How long a disk that is filling up waits for the sizes of the copies. Those that are not measured by then count as empty. */
const urgentMeasureMs = 1000;
const never = new AbortController().signal;

/** Treats the copies of checkpoints as free space. It is the only code that deletes them for space. */
export class CheckpointRoom implements Room {
  readonly #options: RoomOptions;
  /** Serializes evictions, because a copy that is still being deleted counts neither as free nor as a candidate. */
  readonly #evictions = new SerialQueue();
  /** A copy never changes, so it is measured once. */
  readonly #sizes = new Map<string, { readonly measured: Promise<void>; usage: DiskUsage }>();
  #isEvicting = false;

  constructor(options: RoomOptions) {
    this.#options = options;
    options.checkpoints.subscribe(() => {
      const names = options.checkpoints.list();
      for (const name of this.#sizes.keys()) if (!names.includes(name)) this.#sizes.delete(name);
    });
  }

  guard(path: string, floor?: DiskUsage): SpaceGuard {
    return new SpaceGuard(this.#options.driver, path, floor, this);
  }

  get isExhausted(): boolean {
    return this.#options.checkpoints.evictable().length === 0 && !this.#isEvicting;
  }

  async spaceOf(path: string): Promise<Space | undefined> {
    await this.#evictions.settled();
    await this.#measure(copiesOf(this.#candidates([path])));
    const space = this.#options.driver.spaceOf(path);
    return space && withFreed(space, this.#sizeOf(copiesOf(this.#candidates([path]))));
  }

  knownBytes(path: string): number {
    const { checkpoints, driver } = this.#options;
    const names = checkpoints.list();
    if (names.length === 0 || driver.spaceOf(path)?.sharesBlocks === true) return 0;
    const copies = this.#copiesOn([path], names);
    void this.#measure(copies);
    return this.#sizeOf(copies).bytes;
  }

  async growPool(path: string, bytes: number): Promise<void> {
    const { driver, pool } = this.#options;
    if (pool?.capacity?.() === undefined) return;
    if (isSameFileSystem(driver.spaceOf(path), driver.spaceOf(pool.snapshotRoot))) await pool.reserve(bytes);
  }

  async make(demand: Demand): Promise<void> {
    if (this.isExhausted || demand.fits(demand.paths.map(() => noUsage))) return;
    await this.#evictions.run(async () => {
      const tried = new Set<string>();
      const left = (): Candidate[] =>
        this.#candidates(demand.paths).filter(
          ({ id, isGuarded }) => !tried.has(id) && !(isGuarded && demand.sparesGuarded),
        );
      const measure = (): Promise<void> => this.#measure(copiesOf(left()));
      if (demand.isOpenEnded === true) await settlesWithin(this.#options.clock, measure(), urgentMeasureMs);
      // Choose again after each deletion, because a copy that shares blocks frees less than its size.
      while (!demand.fits(demand.paths.map(() => noUsage))) {
        if (demand.isOpenEnded !== true) await measure();
        const next = this.#choose(demand, left())[0] ?? (demand.isOpenEnded === true ? left()[0] : undefined);
        if (next === undefined) return;
        tried.add(next.id);
        for (const name of next.names) await this.#evict(name);
      }
    });
  }

  /** The checkpoints whose deletion meets the demand, or none if all would not. A later candidate is spared before an earlier one. */
  #choose({ paths, fits }: Demand, candidates: readonly Candidate[]): readonly Candidate[] {
    const suffice = (some: readonly Candidate[]): boolean =>
      fits(paths.map((_, index) => this.#sizeOf(copiesOf(some).filter(({ at }) => at === index))));
    if (!suffice(candidates)) return [];
    let chosen = candidates;
    for (const candidate of candidates.toReversed()) {
      const others = chosen.filter((one) => one !== candidate);
      if (suffice(others)) chosen = others;
    }
    return chosen;
  }

  /** Deletes a copy, and waits until its file system reports the space as free. */
  async #evict(name: string): Promise<void> {
    const { checkpoints, driver, pool, root, clock, log } = this.#options;
    const isPooled = pool?.holds(checkpoints.pathOf(name)) === true;
    const late = new AbortController();
    const cancel = clock.after(reclaimMsMax, () => late.abort());
    this.#isEvicting = true;
    try {
      if (!(await checkpoints.remove(name))) return;
      log?.warn({ checkpoint: name }, 'deleted a checkpoint to free space');
      if (isPooled) await pool.reclaim(late.signal, { isForced: true });
      else if (driver.spaceOf(root)?.sharesBlocks === true) await syncFileSystem(root);
    } catch (error) {
      log?.warn({ err: error, checkpoint: name }, 'cannot free the space of a checkpoint');
    } finally {
      this.#isEvicting = false;
      cancel();
    }
  }

  /** The checkpoints with a copy on the file system of one of the paths, in the order of their eviction. */
  #candidates(paths: readonly string[]): Candidate[] {
    const checkpoints = this.#options.checkpoints.evictable();
    const all = this.#copiesOn(
      paths,
      checkpoints.flatMap(({ names }) => names),
    );
    return checkpoints
      .map((one) => ({ ...one, copies: all.filter(({ name }) => one.names.includes(name)) }))
      .filter(({ copies }) => copies.length > 0);
  }

  #copiesOn(paths: readonly string[], names: readonly string[]): Copy[] {
    const { checkpoints, driver, pool, root } = this.#options;
    const spaces = paths.map((path) => driver.spaceOf(path));
    return names.flatMap((name) => {
      const isPooled = pool?.holds(checkpoints.pathOf(name)) === true;
      if (isPooled && !pool.isMounted) return [];
      const own = driver.spaceOf(isPooled ? pool.snapshotRoot : root);
      const at = spaces.findIndex((space) => isSameFileSystem(space, own));
      return at < 0 ? [] : [{ name, at }];
    });
  }

  /** Never rejects. A copy that cannot be measured counts as empty until the next attempt. */
  async #measure(copies: readonly Copy[]): Promise<void> {
    const { checkpoints, driver } = this.#options;
    for (const { name } of copies) {
      if (!this.#sizes.has(name)) {
        const measured = driver.measure(`${checkpoints.pathOf(name)}/_data`, { signal: never }).then(
          (usage) => void (size.usage = usage),
          () => void this.#sizes.delete(name),
        );
        const size = { measured, usage: noUsage };
        this.#sizes.set(name, size);
      }
      await this.#sizes.get(name)?.measured;
    }
  }

  #sizeOf(copies: readonly Copy[]): DiskUsage {
    return sumOfUsage(copies.map(({ name }) => this.#sizes.get(name)?.usage ?? noUsage));
  }
}

function copiesOf(candidates: readonly Candidate[]): Copy[] {
  return candidates.flatMap(({ copies }) => copies);
}
