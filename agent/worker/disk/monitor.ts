import { existsSync, statfsSync, type StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { noUsage, withFreed, type DiskUsage } from '../../../proto/base/free-space.ts';
import { Reconciler, type Clock, type Log } from '../../../proto/base/index.ts';
import { clonedLabel } from '../../../proto/model/data/clone-steps.ts';
import { settlesWithin } from '../../host/index.ts';
import type { DeletedVolumes, Pool, Room, StorageDriver, Volume } from '../../volume/index.ts';
import type { BindStats } from '../../../proto/model/legacy/bind-disks.ts';
import type { BoundPath } from '../storage/node-storage.ts';
import { bindUsage } from './bind-usage.ts';
import type { DiskOptions, ImageCollector } from './collector.ts';
import { fullestOf, isShortOfInodes, margins, shortageOf, type DiskStats } from './space.ts';

export interface DiskMonitorOptions extends Pick<DiskOptions, 'disk'> {
  readonly stateDirectory: string;
  readonly volumes?: {
    readonly driver: Pick<StorageDriver, 'spaceOf'>;
    readonly pool: Pick<Pool, 'isFull' | 'capacity'> | undefined;
    readonly room: Pick<Room, 'make' | 'knownBytes'>;
    readonly trash: Pick<DeletedVolumes, 'isEmpty'>;
    list(): readonly Pick<Volume, 'name' | 'labels'>[];
    isPooled(name: string): boolean;
  };
  readonly collector: Pick<ImageCollector, 'collect'>;
  /** Measures what a prune would free; see `measurePrunable`. */
  readonly prunable?: (signal: AbortSignal) => Promise<number | undefined>;
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** The directories below the state directory whose free space is checked. Tasks write to each, and each may be a separate mount. */
export const taskDirectories: readonly string[] = ['', 'images', 'containers', 'volumes', 'content', 'projects'];
const poolIsFull = 'the pool of replicated volumes is almost full, and cannot grow';
const checkPeriodMs = 2000;
const collectPeriodMs = { normal: 10 * 60_000, low: 15_000 } as const;
/** What a prune would free is measured once a file system is this full, which is before the leader lists it as a risk. */
const prunable = { usedShareMin: 0.8, periodMs: 15_000 } as const;
/** statfs(2) types of ext4, XFS, Btrfs, tmpfs and overlayfs, which answer from memory. */
const localTypes = new Set([0xef53, 0x5846_5342, 0x9123_683e, 0x0102_1994, 0x794c_7630]);

/** Detects disk pressure, and decides when images are collected. */
export class DiskMonitor {
  readonly #options: DiskMonitorOptions;
  readonly #checks: Reconciler;
  readonly #collections: Reconciler;
  readonly #measurements: Reconciler;
  #prunableBytes: number | undefined;
  #measuredMs = -Infinity;
  #measurePeriodMs: number = prunable.periodMs;
  #pressure: string | undefined;
  #poolPressure: string | undefined;
  #collectedMs: number;
  /** Whether images have been collected since the volumes' file system became short of space. Undefined while it has enough. */
  #shortageStep: 'awaits-collection' | 'collected' | undefined;
  /** The statfs results of the last check, by task directory. */
  readonly #spaces = new Map<string, StatsFs>();
  /** The paths that were last seen on a file system that is not in `localTypes`. */
  readonly #slowPaths = new Set<string>();

  constructor(options: DiskMonitorOptions) {
    const { clock, log } = options;
    const onError = (error: unknown): void => log.warn({ err: error }, 'failed to check the disk space');
    this.#options = options;
    this.#collectedMs = clock.now();
    this.#checks = new Reconciler({ clock, onError, periodMs: checkPeriodMs, reconcile: () => this.#check() });
    this.#collections = new Reconciler({ clock, onError, reconcile: (signal) => this.#collect(signal) });
    this.#measurements = new Reconciler({ clock, onError, reconcile: (signal) => this.#measure(signal) });
  }

  /** Starts monitoring. Resolves after the first check, so that a node with a full disk never announces itself as healthy. */
  start(): Promise<void> {
    return this.#checks.run();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#checks.stop(), this.#collections.stop(), this.#measurements.stop()]);
  }

  /**
   * Returns the disk and pool pressure for the node's description. The texts contain no numbers, because every change costs a Raft write.
   */
  describe(): { diskPressure?: string; poolPressure?: string } {
    return {
      ...(this.#pressure !== undefined && { diskPressure: this.#pressure }),
      ...(this.#poolPressure !== undefined && { poolPressure: this.#poolPressure }),
    };
  }

  /** Returns the usage of the fullest file system, for the node's statistics. */
  usage(): DiskStats | undefined {
    return fullestOf([...this.#spaces.values()]);
  }

  /** Returns what checkpoints take on the fullest file system, for the node's statistics. */
  checkpointUsage(): { checkpointBytes: number } | undefined {
    const { stateDirectory, volumes } = this.#options;
    const [space, fullest] = [this.#spaces.get('volumes'), this.usage()];
    if (space === undefined || fullestOf([space])?.diskTotalBytes !== fullest?.diskTotalBytes) return undefined;
    const checkpointBytes = volumes?.room.knownBytes(join(stateDirectory, 'volumes'));
    return checkpointBytes ? { checkpointBytes } : undefined;
  }

  /** Returns the free inodes of a file system that is short of them, for the node's statistics. */
  inodeUsage(): { inodesPath: string; inodesFree: number } | undefined {
    const { stateDirectory, disk } = this.#options;
    const margin = this.#pressure === undefined ? margins.pressure : margins.recovery;
    const short = this.#spaces.entries().find(([, space]) => isShortOfInodes(space, disk.minFree, margin));
    return short && { inodesPath: join(stateDirectory, short[0]), inodesFree: short[1].ffree };
  }

  /** Returns what a prune would free on the fullest file system, provided that the node would not be under disk pressure afterwards. */
  prunableUsage(): { prunableBytes: number } | undefined {
    const [prunableBytes, images] = [this.#prunableBytes, this.#spaces.get('images')];
    if (!prunableBytes || images === undefined) return undefined;
    const isOfImages = (space: StatsFs): boolean => space.type === images.type && space.blocks === images.blocks;
    const spaces = [...this.#spaces.values()];
    if (fullestOf(spaces.filter(isOfImages))?.diskBytes !== fullestOf(spaces)?.diskBytes) return undefined;
    const margin = this.#pressure === undefined ? margins.pressure : margins.recovery;
    const staysShort = spaces.some((space) => {
      const { blocks, bsize, files, ffree } = space;
      const bavail = space.bavail + (isOfImages(space) ? prunableBytes / bsize : 0);
      return shortageOf({ blocks, bsize, files, ffree, bavail }, this.#options.disk.minFree, margin) !== undefined;
    });
    return staysShort ? undefined : { prunableBytes };
  }

  /** Returns the usage of the pool of replicated volumes, for the node's statistics. */
  poolUsage(): { poolBytes: number; poolTotalBytes: number } | undefined {
    try {
      const pool = this.#options.volumes?.pool?.capacity?.();
      return pool && { poolBytes: Math.round(pool.total - pool.free), poolTotalBytes: Math.round(pool.total) };
    } catch (error) {
      this.#options.log.warn({ err: error }, 'failed to measure the pool');
      return undefined;
    }
  }

  /** Returns the usage of the other file systems that tasks write to, for the node's statistics. */
  bindUsage(listBinds: () => readonly BoundPath[]): BindStats | undefined {
    try {
      return bindUsage(listBinds(), [...this.#spaces.values()]);
    } catch (error) {
      this.#options.log.warn({ err: error }, 'failed to measure the disks of bind mounts');
      return undefined;
    }
  }

  async #check(): Promise<void> {
    const { log, onChange, volumes } = this.#options;
    await this.#evictCheckpoints();
    const margin = this.#pressure === undefined ? margins.pressure : margins.recovery;
    const shortage = (await Promise.all(taskDirectories.map((name) => this.#shortage(name, margin)))).find(Boolean);
    if (await this.#isCollectionDue()) this.#collections.markDirty();
    this.#scheduleMeasurement(shortage !== undefined);
    const kept =
      volumes?.trash.isEmpty === false ? ' (the node keeps deleted volumes: see `tsctl volume ls --deleted`)' : '';
    const pressure = shortage && shortage + kept;
    const poolPressure = this.#poolPressure;
    this.#poolPressure = volumes?.pool?.isFull === true ? poolIsFull + kept + this.#pooledClones() : undefined;
    if (this.#poolPressure !== poolPressure) onChange();
    if (pressure === this.#pressure) return;
    this.#pressure = pressure;
    if (pressure === undefined) log.info({}, 'disk pressure has ended');
    else log.warn({ reason: pressure }, 'disk pressure: this node takes no new tasks');
    onChange();
  }

  /**
   * Evicts checkpoints while the volumes' file system is short of space, before the node reports pressure. Unused images and the build
   * cache go first, but a disk at its minimum waits only briefly for that. Above the minimum, guarded checkpoints stay.
   */
  async #evictCheckpoints(): Promise<void> {
    const { stateDirectory, volumes, disk, clock } = this.#options;
    if ((await this.#shortage('volumes', margins.collection)) === undefined) {
      this.#shortageStep = undefined;
      return;
    }
    this.#shortageStep ??= 'awaits-collection';
    const path = join(stateDirectory, 'volumes');
    const evict = async (margin: number): Promise<void> => {
      const fits = ([freed = noUsage]: readonly DiskUsage[]): boolean => {
        const space = volumes?.driver.spaceOf(path);
        return space === undefined || shortageOf(withFreed(space, freed), disk.minFree, margin) === undefined;
      };
      await volumes?.room.make({ paths: [path], fits, isOpenEnded: true, sparesGuarded: margin > margins.pressure });
    };
    if (await this.#awaitsCollection()) await settlesWithin(clock, this.#collections.run(), checkPeriodMs);
    if (!(await this.#awaitsCollection())) await evict(margins.collection);
    await evict(margins.pressure);
  }

  async #awaitsCollection(): Promise<boolean> {
    return this.#shortageStep === 'awaits-collection' && (await this.#isLow());
  }

  #scheduleMeasurement(isShort: boolean): void {
    const { diskBytes = 0, diskTotalBytes = 1 } = { ...this.usage() };
    const nowMs = this.#options.clock.now();
    if (!isShort && diskBytes < prunable.usedShareMin * diskTotalBytes) this.#prunableBytes = undefined;
    else if (Math.abs(nowMs - this.#measuredMs) >= this.#measurePeriodMs) {
      this.#measuredMs = nowMs;
      this.#measurements.markDirty();
    }
  }

  async #measure(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    const startedMs = clock.now();
    this.#prunableBytes = await this.#options.prunable?.(signal).catch((error: unknown) => {
      if (!signal.aborted) log.debug({ err: error }, 'failed to measure what a prune would free');
      return undefined;
    });
    // Measuring a large build cache takes a while, so keep the measurements to a small share of the time.
    this.#measurePeriodMs = Math.max(prunable.periodMs, 20 * (clock.now() - startedMs));
  }

  /** Names the clones in the pool, for the pressure message. A clone takes more of the pool with every write to it or to its original. */
  #pooledClones(): string {
    const { volumes } = this.#options;
    const clones = volumes?.list().filter(({ name, labels }) => clonedLabel in labels && volumes.isPooled(name)) ?? [];
    return clones.length === 0 ? '' : `; it holds the clones of previews: ${clones.map(({ name }) => name).join(', ')}`;
  }

  async #collect(signal: AbortSignal): Promise<void> {
    const { collector, log, clock } = this.#options;
    // Check again that a collection is due, because it may have been requested while the previous one was still running.
    if (!(await this.#isCollectionDue())) return;
    const isAwaited = this.#shortageStep !== undefined;
    await collector.collect({ nowMs: clock.now(), isLow: () => this.#isLow(), signal }).catch((error: unknown) => {
      if (!signal.aborted) log.warn({ err: error }, 'failed to collect unused images');
    });
    this.#collectedMs = clock.now();
    if (isAwaited) this.#shortageStep &&= 'collected';
  }

  async #isCollectionDue(): Promise<boolean> {
    // Use the absolute difference, so that a clock that was set back does not postpone the collection.
    const elapsedMs = Math.abs(this.#options.clock.now() - this.#collectedMs);
    if (await this.#awaitsCollection()) return true;
    return elapsedMs >= collectPeriodMs.normal || (elapsedMs >= collectPeriodMs.low && (await this.#isLow()));
  }

  async #isLow(): Promise<boolean> {
    return (await this.#shortage('images', margins.collection)) !== undefined;
  }

  async #shortage(name: string, margin: number): Promise<string | undefined> {
    const path = join(this.#options.stateDirectory, name);
    const space = await this.#readSpace(path).catch(() => undefined);
    if (space === undefined) this.#spaces.delete(name);
    else this.#spaces.set(name, space);
    const shortage = space && shortageOf(space, this.#options.disk.minFree, margin);
    return shortage && `${path} is low on ${shortage}`;
  }

  /**
   * Returns a path's statfs result, or undefined if it does not exist yet. A local file system is read synchronously, which costs far less
   * than waking a thread. Any other, such as NFS, is read asynchronously, because it may wait for its server.
   */
  async #readSpace(path: string): Promise<StatsFs | undefined> {
    const isSlow = this.#slowPaths.has(path);
    if (!isSlow && !existsSync(path)) return undefined;
    const space = isSlow ? await statfs(path) : statfsSync(path);
    if (localTypes.has(space.type >>> 0)) this.#slowPaths.delete(path);
    else this.#slowPaths.add(path);
    return space;
  }
}
