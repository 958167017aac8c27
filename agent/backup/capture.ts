/** Gives a reader the content of volumes and directories as it was at one instant, while their containers keep running. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Clock } from '../../proto/base/index.ts';
import { isWithin } from '../../proto/model/images/content.ts';
import { describeSource, isBindSource } from '../../proto/model/index.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Runtime } from '../runtime/index.ts';
import { backupUserPrefix, type SpaceGuard, type VolumeStore } from '../volume/index.ts';
import { minimumOf } from '../worker/disk/space.ts';
import { withStaging } from './staging.ts';
import { TreeCopy } from './tree-copy.ts';
import { writersOf } from './writers.ts';

export interface CaptureParts {
  readonly stateDirectory: string;
  readonly volumes: VolumeStore;
  readonly runtime: Pick<Runtime, 'list' | 'whileFrozen'>;
  readonly clock: Clock;
  /** The free space that a local copy must leave, so that the copy does not cause disk pressure. */
  readonly disk?: { readonly minFree?: string | undefined } | undefined;
}

export interface CaptureOptions {
  readonly sources: readonly string[];
  readonly freezeTimeoutMs: number;
  /** Advice for the error message if the capture cannot finish within the freeze timeout. */
  readonly advice: string;
  /** Whether the reader may be called again if the files changed while it was reading them. */
  readonly mayRepeat: boolean;
  /** Whether the reader itself writes to a source, and so cannot read the original. */
  readonly writesToSource?: boolean;
  readonly signal: AbortSignal;
  /** Called once the read has succeeded and the sources are released. Deleting the copies may still take long. */
  readonly onRead?: () => void;
}

export interface Captured {
  /** The path at which to read each source, in the order of the sources. */
  readonly paths: readonly string[];
  /**
   * How the data was captured. With `unchanged`, the paths are the originals, and the read is valid only if they do not change during it.
   */
  readonly method: 'snapshot' | 'freeze' | 'unchanged';
  readonly capturedAtMs: number;
  readonly frozenMs: number;
}

type Reader<T> = (captured: Captured) => Promise<T>;
type Release = () => Promise<unknown>;

const livePassesMax = 4;
/**
 * Copying while the containers run ends after a pass that takes no longer than this, because few changes are then left to copy while the
 * containers are frozen.
 */
const shortPassMs = 500;
const freezesMax = 3;

/** The names under which containers can mount a source. */
export function aliasesOf(volumes: VolumeStore, source: string): string[] {
  const volume = isBindSource(source) ? undefined : volumes.find(source);
  const paths = [volume?.path ?? source, volume?.options['device'] ?? ''].filter(isBindSource);
  return [...new Set([source, ...paths, ...paths.map((path) => volumes.driver.resolve(path))])];
}

/** Groups the items that share a writer, so that everything that one container writes to is captured at the same instant. */
export function groupByWriters<Item>(
  parts: Pick<CaptureParts, 'runtime' | 'volumes'>,
  items: readonly Item[],
  usageOf: (item: Item) => { readonly source: string; readonly services: readonly string[] },
): Item[][] {
  let groups: { items: Item[]; writers: string[] }[] = [];
  for (const item of items) {
    const { source, services } = usageOf(item);
    const running = writersOf(parts.runtime, aliasesOf(parts.volumes, source));
    // Count the services as writers too, because a service may have no running container at this moment.
    const writers = [...running.map(({ id }) => id), ...services.map((name) => `service ${name}`)];
    const joined = groups.filter((group) => group.writers.some((id) => writers.includes(id)));
    groups = groups.filter((group) => !joined.includes(group));
    groups.push({
      items: [...joined.flatMap((group) => group.items), item],
      writers: [...joined.flatMap((group) => group.writers), ...writers],
    });
  }
  return groups.map((group) => group.items);
}

export function capture<T>(parts: CaptureParts, options: CaptureOptions, read: Reader<T>): Promise<T> {
  return withStaging(parts.stateDirectory, parts.volumes.driver, async (staging) => {
    const session = new Capture(parts, options, staging);
    let result: T;
    try {
      result = await session.run(read);
    } finally {
      await session.release();
    }
    options.onRead?.();
    return result;
  });
}

class Capture {
  readonly #parts: CaptureParts;
  readonly #options: CaptureOptions;
  readonly #staging: string;
  readonly #releases: Release[] = [];
  /** The copy of each source that cannot be captured with a btrfs snapshot. */
  readonly #copies = new Map<string, TreeCopy>();

  constructor(parts: CaptureParts, options: CaptureOptions, staging: string) {
    this.#parts = parts;
    this.#options = options;
    this.#staging = staging;
  }

  async run<T>(read: Reader<T>): Promise<T> {
    const { sources, signal, mayRepeat, writesToSource = false } = this.#options;
    for (const source of sources) await this.#open(source);
    if (this.#copies.size === 0) return read(await this.#finish());
    const { driver, room } = this.#parts.volumes;
    const space = driver.spaceOf(this.#staging);
    const guard = room.guard(this.#staging, space && minimumOf(space, this.#parts.disk?.minFree));
    const isIdle = this.#writers().length === 0;
    const isTrackable =
      !writesToSource && this.#copies.size === sources.length && (isIdle || (await this.#all((c) => c.showsChanges())));
    const tryFirst = isTrackable && (isIdle || (mayRepeat && (await this.#all((copy) => copy.isQuiet(signal)))));
    const obstacle = tryFirst ? undefined : await this.#obstacle(guard);
    if (tryFirst || (isTrackable && obstacle !== undefined)) {
      const outcome = await this.#readInPlace(read);
      if (outcome !== undefined) return outcome.result;
      if (!mayRepeat && obstacle === undefined) throw this.#failure('changed while it was being read; try again');
    }
    const lack = tryFirst ? await this.#obstacle(guard) : obstacle;
    if (lack !== undefined)
      throw this.#failure(
        `${writesToSource ? '' : 'is being written to, so it '}needs a local copy first, but ${lack}`,
      );
    const captured = await guard.watch({ signal }, this.#parts.clock, async (streams) => {
      await this.#copyLive(streams.signal);
      return this.#finish(streams.signal);
    });
    return read(captured);
  }

  async release(): Promise<void> {
    for (const release of this.#releases.toReversed()) await release();
  }

  async #open(source: string): Promise<void> {
    const { volumes, clock } = this.#parts;
    let path = source;
    if (!isBindSource(source)) {
      // Mount the volume under a unique user name in the volume store, which also keeps the volume from being removed during the capture.
      const user = backupUserPrefix + randomUUID();
      volumes.inspect(source);
      this.#releases.push(() => volumes.release(user));
      path = await volumes.mount(source, user);
      if (volumes.isPooled(source) && !volumes.pool?.inspect(volumes.directoryOf(source))?.hasChildren) return;
    }
    if (!volumes.driver.exists(volumes.data.locate(path)))
      throw new AppError('notFound', `${describeSource(source)} does not exist`);
    const work = join(this.#staging, String(this.#copies.size));
    const data = volumes.data.open(path, 'content');
    this.#releases.push(async () => data[Symbol.dispose]());
    if (isWithin(volumes.data.locate(work), data.hostPath) || data.hostPath === '/')
      throw new AppError('failedPrecondition', `${describeSource(source)} contains the agent's own state`);
    this.#copies.set(source, new TreeCopy(data.path, work, volumes.driver, clock));
  }

  /** Makes room for a copy of the sources, or returns the reason why there is none. */
  async #obstacle(guard: SpaceGuard): Promise<string | undefined> {
    const { driver } = this.#parts.volumes;
    const needed = { bytes: 0, inodes: 0 };
    for (const { original } of this.#copies.values()) {
      const { bytes, inodes } = await driver.measure(original, this.#options);
      // A source that is a single file needs twice its size, because the scan makes a copy of its own.
      needed.bytes += driver.contentOf(original) === 'file' ? 2 * bytes : bytes;
      needed.inodes += inodes;
    }
    try {
      await guard.secure(needed);
      return undefined;
    } catch (error) {
      return `there is ${toAppError(error).message}`;
    }
  }

  /**
   * Reads the original files without copying them. Returns undefined if any file changed during the read, because the result may then be
   * inconsistent.
   */
  async #readInPlace<T>(read: Reader<T>): Promise<{ result: T } | undefined> {
    const { signal } = this.#options;
    const copies = [...this.#copies.values()];
    for (const copy of copies) await copy.scan('first', signal);
    const paths = copies.map(({ original }) => original);
    const isUnchanged = (): Promise<boolean> => this.#all((copy) => copy.isUnchanged(signal));
    try {
      const result = await read({ paths, method: 'unchanged', capturedAtMs: this.#parts.clock.now(), frozenMs: 0 });
      return (await isUnchanged()) ? { result } : undefined;
    } catch (error) {
      if (await isUnchanged()) throw error;
      return undefined;
    }
  }

  /**
   * Copies the sources while their containers run. Each pass copies what changed during the previous pass, until the passes stop getting
   * shorter.
   */
  async #copyLive(signal: AbortSignal): Promise<void> {
    const { clock, volumes } = this.#parts;
    await volumes.driver.requireCopy();
    let lastMs = Infinity;
    for (let count = 0; count < livePassesMax && lastMs > shortPassMs; count += 1) {
      if (count > 0 && (await this.#all((copy) => copy.isNearlyCurrent(signal)))) return;
      const pass = count === 0 ? 'first' : 'catchUp';
      for (const copy of this.#copies.values()) await copy.scan(pass, signal);
      const startMs = clock.now();
      for (const copy of this.#copies.values()) await copy.copy(pass, signal);
      const passMs = clock.now() - startMs;
      // Give up if the passes take far longer than the freeze timeout, because the freeze would fail and only stall the service.
      if (count > 0 && Math.min(passMs, lastMs) > 2 * this.#options.freezeTimeoutMs) throw this.#tooSlow();
      if (passMs > 0.8 * lastMs) return;
      lastMs = passMs;
    }
  }

  /** Takes the snapshots and copies the last changes. A lone snapshot is atomic, so it needs no freeze. */
  async #finish(signal = this.#options.signal): Promise<Captured> {
    const { runtime, clock } = this.#parts;
    const { sources, freezeTimeoutMs: timeoutMs } = this.#options;
    const method = this.#copies.size === 0 ? 'snapshot' : 'freeze';
    for (let count = 0; count < freezesMax; count += 1) {
      const writers = method === 'snapshot' && sources.length === 1 ? [] : this.#writers();
      const capturedAtMs = clock.now();
      const take = (thawed?: AbortSignal): Promise<string[] | undefined> =>
        this.#take(thawed === undefined ? signal : AbortSignal.any([signal, thawed]));
      const paths = await (writers.length === 0 ? take() : runtime.whileFrozen(writers, { timeoutMs }, take)).catch(
        (error: unknown) => Promise.reject(toAppError(error).code === 'timeout' ? this.#tooSlow() : toAppError(error)),
      );
      const frozenMs = writers.length === 0 ? 0 : Math.round(clock.now() - capturedAtMs);
      const hasNewWriter = sources.length > 1 && this.#writers().some((id) => !writers.includes(id));
      if (paths !== undefined && !hasNewWriter) return { paths, method, capturedAtMs, frozenMs };
    }
    throw this.#failure('keeps changing while its containers are frozen; a process of the host writes to it');
  }

  /** Takes the snapshot or final copy of each source, and returns the paths. Returns undefined if a copied source changed meanwhile. */
  async #take(signal: AbortSignal): Promise<string[] | undefined> {
    const paths: string[] = [];
    for (const copy of this.#copies.values()) await copy.scan('final', signal);
    const isUnchanged = (): Promise<boolean> => this.#all((copy) => copy.isUnchanged(signal));
    for (const source of this.#options.sources) {
      const copy = this.#copies.get(source);
      await copy?.copy('final', signal).catch(async (error: unknown) => {
        if (await isUnchanged()) throw error;
      });
      paths.push(copy?.path ?? (await this.#snapshot(source)));
    }
    return (await isUnchanged()) ? paths : undefined;
  }

  async #snapshot(source: string): Promise<string> {
    const snapshot = await this.#parts.volumes.snapshot(source);
    if (snapshot === undefined) throw new AppError('conflict', `volume ${source} has left the pool; try again`);
    this.#releases.push(() => snapshot.release());
    return snapshot.path;
  }

  #writers(): string[] {
    const { runtime, volumes } = this.#parts;
    const aliases = this.#options.sources.flatMap((source) => aliasesOf(volumes, source));
    return writersOf(runtime, aliases).map(({ id }) => id);
  }

  async #all(test: (copy: TreeCopy) => Promise<boolean>): Promise<boolean> {
    for (const copy of this.#copies.values()) if (!(await test(copy))) return false;
    return true;
  }

  #tooSlow(): AppError {
    return this.#failure(
      `changes too much to be copied in a freeze of ${this.#options.freezeTimeoutMs / 1000} s; ${this.#options.advice}`,
    );
  }

  #failure(reason: string): AppError {
    return new AppError(
      'failedPrecondition',
      `${this.#options.sources.map((one) => describeSource(one)).join(' or ')} ${reason}`,
    );
  }
}
