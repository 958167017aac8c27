import { existsSync, readdirSync, realpathSync, statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { DiskUsage, Space } from '../../../proto/base/free-space.ts';
import { Notifier, Reconciler, SerialQueue, type Clock, type Log } from '../../../proto/base/index.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import {
  isBtrfs,
  mountInfo,
  readTextIfReadable,
  requestMountFor,
  run,
  runOrThrow,
  settlesWithin,
} from '../../host/index.ts';
import type { Room } from '../space.ts';
import { makeDirectory } from './make-directory.ts';
import {
  checkPeriodMs,
  checkPeriodMsOf,
  growthOf,
  lowMarkOf,
  poolBytesMin,
  reserveOf,
  stepBytes,
  type Capacity,
} from './plan.ts';
import { PoolFile } from './pool-file.ts';

export interface PoolSpaceOptions {
  /** The pool's directory, or the mount point of its file. */
  readonly directory: string;
  /** Whether the user has chosen the directory (`volumePool`). It must then be on btrfs. */
  readonly isConfigured: boolean;
  /** The bytes that the pool's file leaves free on the host. */
  readonly hostReserve: (space: Space) => number;
  /** Keeps the containers that write to the pool from running until `grown` resolves. */
  readonly holdWriters: (grown: Promise<void>) => void;
  /** Whether a volume refers to the pool. */
  readonly isNeeded: () => boolean;
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
}

/** How long after its last use an empty pool is kept, because a pool in which space was just reserved is about to be used. */
const emptyMsMax = 60_000;
/** How long the agent's start waits for the first check of a pool that is already mounted. */
const openMsMax = 3000;

/** Provides the pool's file system: creates it, mounts it, grows it, and deletes its file once it is empty. */
export class PoolSpace {
  readonly filled = new Notifier();
  readonly volumeRoot: string;
  readonly snapshotRoot: string;
  readonly #options: PoolSpaceOptions;
  readonly #file: PoolFile;
  readonly #queue = new SerialQueue();
  readonly #checks: Reconciler;
  #room: Room | undefined;
  /** The eviction that a check has started for the containers that write to the pool. */
  #relief: Promise<void> | undefined;
  #usedAtMs: number;
  #isSetUp = false;
  #isFull = false;
  #hasProgram = false;
  #mountError: string | undefined;

  constructor(options: PoolSpaceOptions) {
    const { directory, clock, log } = options;
    this.#options = options;
    this.#file = new PoolFile(directory);
    this.#usedAtMs = clock.now();
    this.volumeRoot = join(directory, 'volumes');
    this.snapshotRoot = join(directory, 'snapshots');
    const onError = (err: unknown): void => log.warn({ err }, 'cannot maintain the pool of replicated volumes');
    this.#checks = new Reconciler({ reconcile: () => this.#queue.run(() => this.#check()), clock, onError });
  }

  /**
   * Whether the pool is mounted. It is enough to look for `volumeRoot`, because nothing is ever created below the unmounted mount point.
   */
  get isMounted(): boolean {
    return existsSync(this.volumeRoot);
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether less than the reserve is free at this moment. */
  get isShort(): boolean {
    const pool = this.#capacity();
    return pool.free < reserveOf(pool);
  }

  get hasFile(): boolean {
    return !this.#options.isConfigured && this.#file.exists;
  }

  capacity(): Capacity | undefined {
    if (!this.isMounted || !(this.hasFile || this.#options.isConfigured)) return undefined;
    const { total, free } = this.#capacity();
    const spare = this.#spare(this.#room?.knownBytes(dirname(this.#options.directory)));
    return { total: total + spare, free: free + spare };
  }

  async open(room: Room): Promise<void> {
    this.#room = room;
    if (!this.hasFile && !this.isMounted && !this.#isAwaited()) return;
    const wasMounted = this.isMounted;
    // Ignore a failure here, because the reconciler logs it and tries again.
    const checked = this.#checks.run().catch(() => undefined);
    // A mounted pool is usable without the check, which hangs while the pool is frozen. The agent must start anyway, to report that.
    await (wasMounted ? settlesWithin(this.#options.clock, checked, openMsMax) : checked);
  }

  async close(): Promise<void> {
    await this.#checks.stop();
    await this.#relief;
  }

  async obstacle(): Promise<string | undefined> {
    return (await this.#hostObstacle()) ?? (this.hasFile && !this.isMounted ? this.#mountError : undefined);
  }

  async #hostObstacle(): Promise<string | undefined> {
    const { directory, isConfigured } = this.#options;
    this.#hasProgram ||= (await run('btrfs', ['--version']).catch(() => undefined))?.code === 0;
    if (!this.#hasProgram) return 'cannot run btrfs; install btrfs-progs on this node';
    const unmounted = requestMountFor(directory);
    if (unmounted !== undefined) return unmounted;
    if (isConfigured && !(existsSync(directory) && isBtrfs(directory)))
      return `the volumePool ${directory} is not a directory on a mounted btrfs file system`;
    if (hasBtrfs()) return undefined;
    await run('modprobe', ['btrfs']).catch(() => undefined);
    return hasBtrfs() ? undefined : 'the kernel of this node has no btrfs, which replicated volumes need';
  }

  async reserve(bytes: number): Promise<void> {
    const create = async (): Promise<void> => {
      if (!this.isMounted) await this.#create(bytes);
      this.#usedAtMs = this.#options.clock.now();
    };
    await this.#queue.run(create);
    // Evict outside the queue, so that the pool can grow for its writers meanwhile.
    await this.#room?.make({ paths: this.#paths, fits: (freed) => this.#fits(bytes, freed) });
    await this.#queue.run(async () => {
      await create();
      await this.#grow(bytes);
      this.#usedAtMs = this.#options.clock.now();
      const pool = this.#capacity();
      if (pool.free - bytes < reserveOf(pool)) throw this.#noSpace(bytes + reserveOf(pool), pool.free);
    });
  }

  /** Where freed space helps the pool: in the pool, and on the host if the pool's file can grow into it. */
  get #paths(): string[] {
    return [this.volumeRoot, ...(this.hasFile ? [dirname(this.#options.directory)] : [])];
  }

  /** Whether the pool could take `bytes` and keep its reserve, if `freed` were deleted from `#paths`. */
  #fits(bytes: number, [inPool, onHost]: readonly DiskUsage[]): boolean {
    const [pool, spare] = [this.#capacity(), this.#spare(onHost?.bytes)];
    const free = Math.min(pool.total, pool.free + (inPool?.bytes ?? 0)) + spare - (spare % stepBytes);
    return free - bytes >= reserveOf({ total: pool.total + spare, free });
  }

  /** What the pool's file could grow by, if `freedBytes` were deleted from the host. */
  #spare(freedBytes = 0): number {
    return this.hasFile ? Math.max(0, this.#host().free + freedBytes) : 0;
  }

  /**
   * Evicts checkpoints for the containers that write to the pool. Those on the host go early, because growing takes time. Snapshots in the
   * pool, which may free nothing, go when only the reserve is left.
   */
  async #relieve(): Promise<void> {
    const [, ...host] = this.#paths;
    const canGrow = ([freed]: readonly DiskUsage[]): boolean =>
      this.#capacity().free + this.#spare(freed?.bytes) >= lowMarkOf(this.#capacity(), this.#host());
    if (this.hasFile) await this.#room?.make({ paths: host, fits: canGrow, isOpenEnded: true });
    await this.#room?.make({ paths: this.#paths, fits: (freed) => this.#fits(0, freed), isOpenEnded: true });
  }

  async #create(bytes: number): Promise<void> {
    const { directory, isConfigured, isNeeded, log } = this.#options;
    const obstacle = await this.#hostObstacle();
    if (obstacle !== undefined) throw new AppError('failedPrecondition', obstacle);
    if (!this.hasFile && isNeeded()) {
      const advice = 'bring it back, or remove the volumes that were in it';
      throw new AppError('failedPrecondition', `the pool ${directory} is missing; ${advice}`);
    }
    const needsFile = !this.hasFile && !isConfigured && !isBtrfs(dirname(directory));
    if (needsFile) {
      const needed = Math.max(bytes + poolBytesMin / 2, poolBytesMin);
      const fits = ([freed]: readonly DiskUsage[]): boolean => this.#host().free + (freed?.bytes ?? 0) >= needed;
      await this.#room?.make({ paths: [dirname(directory)], fits });
      const size = growthOf({ total: 0, free: 0 }, this.#host(), bytes);
      if (size === 0) throw this.#noSpace(needed, 0);
      await this.#file.create(size);
    }
    await this.#mount();
    if (needsFile)
      await this.#file
        .reserveMetadata()
        .catch((err: unknown) => log.warn({ err }, "cannot reserve space for the pool's metadata"));
    this.#isSetUp = true;
    this.#checks.markDirty();
  }

  async #mount(): Promise<void> {
    try {
      if (this.hasFile) await this.#file.mount();
      this.#mountError = undefined;
    } catch (error) {
      this.#mountError = toAppError(error).message;
      throw error;
    }
    for (const root of [this.snapshotRoot, this.volumeRoot]) await makeDirectory(root, 0o701);
    await this.#disableAccessTimes();
  }

  /**
   * Bind-mounts the volumes with `noatime` if their file system lacks it, because a read would otherwise count as a change. Containers'
   * mounts inherit the flag.
   */
  async #disableAccessTimes(): Promise<void> {
    const root = realpathSync(this.volumeRoot);
    const mounts = mountInfo().filter(({ mountPoint }) => mountPoint === '/' || isWithin(root, mountPoint));
    const nearest = mounts.toSorted((a, b) => a.mountPoint.length - b.mountPoint.length).at(-1);
    if (nearest?.options.includes('noatime') !== true) await runOrThrow('mount', ['-o', 'bind,noatime', root, root]);
  }

  /** Mounts, grows or removes the pool as needed. Returns the delay before the next check. */
  async #check(): Promise<number | undefined> {
    const { clock, log } = this.#options;
    if (this.isMounted ? !this.#isSetUp : this.hasFile) await this.#mount();
    this.#isSetUp = this.isMounted;
    if (!this.isMounted) return this.#isAwaited() ? checkPeriodMs.max : undefined;
    if (clock.now() - this.#usedAtMs > emptyMsMax) {
      this.#usedAtMs = clock.now();
      const isEmpty = [this.volumeRoot, this.snapshotRoot].every((root) => readdirSync(root).length === 0);
      if (isEmpty && this.hasFile) this.#file.remove();
      if (isEmpty && !this.isMounted) return undefined;
    }
    this.#relief ??= this.#relieve()
      .catch((err: unknown) => log.warn({ err }, 'cannot make room in the pool'))
      .finally(() => (this.#relief = undefined));
    await this.#grow(0).finally(() => this.#noteFull());
    return this.hasFile ? checkPeriodMsOf(capacityOf(this.volumeRoot), this.#host()) : checkPeriodMs.max;
  }

  #isAwaited(): boolean {
    const { directory, isConfigured, isNeeded } = this.#options;
    return (isConfigured && requestMountFor(directory) !== undefined) || isNeeded();
  }

  #noteFull(): void {
    const pool = this.#capacity();
    const wasFull = this.#isFull;
    this.#isFull = pool.free < reserveOf(pool) / (wasFull ? 1 : 2);
    if (this.#isFull && !wasFull) {
      this.#options.log.warn(
        { freeBytes: pool.free },
        'the pool of replicated volumes is almost full, and cannot grow',
      );
      this.filled.notify();
    }
  }

  async #grow(needed: number): Promise<void> {
    if (!this.hasFile) return;
    const host = this.#host();
    const { size, holes } = this.#file.measure();
    // If an earlier attempt extended the file but not the file system, only resize. Extending the file again would fill the host for
    // nothing.
    if (size - capacityOf(this.volumeRoot).total >= stepBytes) await this.#file.resize();
    const growth = growthOf(capacityOf(this.volumeRoot), { ...host, free: host.free - holes }, needed);
    if (growth > 0) await this.#growAheadOfWriters(growth, host);
    else if (holes > 0 && holes <= host.free) await this.#file.grow(0);
  }

  /**
   * Grows the pool, and freezes the containers that write to it if space runs low meanwhile. Growing has to wait for the disk behind their
   * writes, so they could use up any amount of headroom first.
   */
  async #growAheadOfWriters(bytes: number, host: Capacity): Promise<void> {
    const { clock, holdWriters } = this.#options;
    const grown = Promise.withResolvers<void>();
    const watch = (): void => {
      const pool = capacityOf(this.volumeRoot);
      if (pool.free < lowMarkOf(pool, host)) holdWriters(grown.promise);
      else cancel = clock.after(checkPeriodMs.min, watch);
    };
    let cancel: (() => void) | undefined;
    try {
      watch();
      await this.#file.grow(bytes);
    } finally {
      cancel?.();
      grown.resolve();
    }
  }

  /** The pool's total and free space. Holes in the pool's file count as used, because the host may have no blocks left to fill them. */
  #capacity(): Capacity {
    const { total, free } = capacityOf(this.volumeRoot);
    return { total, free: Math.max(0, free - (this.hasFile ? this.#file.measure().holes : 0)) };
  }

  #host(): Capacity {
    const directory = dirname(this.#options.directory);
    const host = capacityOf(directory);
    return { ...host, free: host.free - Math.max(reserveOf(host), this.#options.hostReserve(statfsSync(directory))) };
  }

  #noSpace(needed: number, free: number): AppError {
    const spare = this.hasFile || !this.isMounted ? Math.max(0, this.#host().free) : 0;
    const [wanted, found] = [needed, free + spare].map((bytes) => Math.round(bytes / 1024 ** 2));
    const place = `the pool ${this.#options.directory}`;
    return new AppError('exhausted', `not enough space for ${place}: ${wanted} MiB needed, ${found} MiB available`);
  }
}

function capacityOf(path: string): Capacity {
  const { bsize, blocks, bavail } = statfsSync(path);
  return { total: blocks * bsize, free: bavail * bsize };
}

function hasBtrfs(): boolean {
  return /\tbtrfs$/m.test(readTextIfReadable('/proc/filesystems') ?? '');
}
