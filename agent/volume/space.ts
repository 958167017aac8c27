import { Transform } from 'node:stream';
import type { Clock } from '../../proto/base/index.ts';
import { lackOfSpace, noUsage, withFreed, type DiskUsage, type Space } from '../../proto/base/free-space.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { ByteStreams } from '../host/index.ts';
import type { StorageDriver } from './driver.ts';

/**
 * How often to check the free space, in addition to a check for each chunk of input. A few bytes of input can make a program write a lot.
 */
const checkPeriodMs = 20;

/** A need for space. */
export interface Demand {
  /** A path on each file system on which freed space helps. */
  readonly paths: readonly string[];
  /** Whether there would be enough space if, from now on, `freed` were deleted from the file system of each path. */
  readonly fits: (freed: readonly DiskUsage[]) => boolean;
  /** Whether too little space still helps, as it does the containers on a disk that is filling up. */
  readonly isOpenEnded?: boolean;
  /** Whether the space is only a precaution, for which the checkpoints of running and failed deploys stay. */
  readonly sparesGuarded?: boolean;
}

/** The node's free space, which includes that of the checkpoints which nothing holds. */
export interface Room {
  /** Returns the guard of a copy to `path`. `floor` is a minimum for the space and inodes that must stay free. */
  guard(path: string, floor?: DiskUsage): SpaceGuard;
  /** Evicts the oldest checkpoints that meet a demand, each as a whole, or none if all would not. The caller checks the outcome. */
  make(demand: Demand): Promise<void>;
  /** Like the driver's `spaceOf`, with the checkpoints' space as free. Blocks that a copy shares count too. */
  spaceOf(path: string): Promise<Space | undefined>;
  /** The bytes that checkpoints are known to take for themselves on a path's file system. A new copy counts once it has been measured. */
  knownBytes(path: string): number;
}

/** What a guard can do about a lack of space. */
interface Relief extends Pick<Room, 'make' | 'spaceOf'> {
  /** Whether no checkpoint is left to evict. */
  readonly isExhausted: boolean;
  /** Reserves `bytes` in the pool if the path is there. */
  growPool(path: string, bytes: number): Promise<void>;
}

/** Keeps a copy from filling the file system of a path, which other services may be writing to. `Room.guard` returns one. */
export class SpaceGuard {
  readonly #driver: StorageDriver;
  readonly #path: string;
  readonly #floor: DiskUsage;
  readonly #room: Relief | undefined;

  /** `floor` is a minimum for the space and inodes that must stay free. */
  constructor(driver: StorageDriver, path: string, floor = noUsage, room?: Relief) {
    this.#driver = driver;
    this.#path = path;
    this.#floor = floor;
    this.#room = room;
  }

  /** Throws unless there is room for `needed` at this moment. */
  require(needed: DiskUsage): void {
    this.#refuse(this.#driver.spaceOf(this.#path), needed);
  }

  /** Throws if evicting checkpoints could not make room for `needed`. It evicts none. */
  async check(needed: DiskUsage): Promise<void> {
    if (!this.#fits(needed)) this.#refuse(await this.#room?.spaceOf(this.#path), needed);
  }

  /** Makes room for `needed`, or throws. */
  async secure(needed: DiskUsage): Promise<void> {
    await this.#room?.growPool(this.#path, needed.bytes);
    await this.#room?.make({ paths: [this.#path], fits: ([freed]) => this.#fits(needed, freed) });
    this.require(needed);
  }

  /** Evicts checkpoints when the free space falls to the reserve. If that does not help, it cancels `work`, and throws. */
  async watch<Streams extends ByteStreams, Result>(
    streams: Streams,
    clock: Clock,
    work: (streams: Streams) => Promise<Result>,
  ): Promise<Result> {
    if (this.#driver.spaceOf(this.#path) === undefined) return work(streams);
    const full = new AbortController();
    let securing: Promise<void> | undefined;
    const check = (): void => {
      try {
        if (full.signal.aborted || this.#fits(noUsage)) return;
        if (!this.#mayWait()) return this.require(noUsage);
        securing ??= this.secure(noUsage)
          .catch((error: unknown) => full.abort(error))
          .finally(() => (securing = undefined));
      } catch (error) {
        full.abort(error);
      }
    };
    const poll = (): void => {
      check();
      cancel = clock.after(checkPeriodMs, poll);
    };
    let cancel = clock.after(checkPeriodMs, poll);
    const input = new Transform({
      transform(chunk: Buffer, _encoding, done) {
        const pass = (): void => done(null, full.signal.aborted ? undefined : chunk);
        check();
        if (securing === undefined) pass();
        else void securing.then(pass);
      },
    });
    streams.input?.pipe(input);
    try {
      return await work({ ...streams, input, signal: AbortSignal.any([streams.signal, full.signal]) });
    } catch (error) {
      full.signal.throwIfAborted();
      throw error;
    } finally {
      cancel();
      streams.input?.unpipe(input);
    }
  }

  /** Whether a copy may wait for an eviction. A program without input writes on meanwhile, and may use up half of the reserve. */
  #mayWait(): boolean {
    const space = this.#driver.spaceOf(this.#path);
    if (space === undefined || this.#room?.isExhausted !== false) return false;
    return lackOfSpace({ ...space, bavail: 2 * space.bavail, ffree: 2 * space.ffree }, noUsage) === undefined;
  }

  #fits(needed: DiskUsage, freed = noUsage): boolean {
    const space = this.#driver.spaceOf(this.#path);
    return space === undefined || lackOfSpace(withFreed(space, freed), needed, this.#floor) === undefined;
  }

  #refuse(space: Space | undefined, needed: DiskUsage): void {
    const lack = space && lackOfSpace(space, needed, this.#floor);
    if (lack !== undefined) throw new AppError('noSpace', `not enough space in ${this.#path}: ${lack}`);
  }
}
