import { Transform } from 'node:stream';
import type { Clock } from '../../proto/base/index.ts';
import { lackOfSpace, noUsage, withFreed, type DiskUsage, type Space } from '../../proto/base/free-space.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { ByteStreams } from '../host/index.ts';
import type { StorageDriver } from './driver.ts';
import type { Room } from './types.ts';

/**
 * How often to check the free space, in addition to a check for each chunk of input. A few bytes of input can make a program write a lot.
 */
const checkPeriodMs = 20;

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
        this.require(noUsage);
      } catch (error) {
        if (!this.#mayWait()) full.abort(error);
        else if (!full.signal.aborted)
          securing ??= this.secure(noUsage)
            .catch((failure: unknown) => full.abort(failure))
            .finally(() => (securing = undefined));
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
    if (lack !== undefined) throw new AppError('failedPrecondition', `not enough space in ${this.#path}: ${lack}`);
  }
}
