import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { isDisposable } from '../../proto/model/index.ts';
import { checkLabel, errorsOf } from '../../proto/model/labels/check.ts';
import { label } from '../../proto/model/labels/table.ts';
import { obstacleToCopies, volumeOptionsOf } from '../../proto/model/data/replication-options.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { fsyncPath, makeDiskFile, unmount } from '../host/index.ts';
import { Checkpoints } from './checkpoints.ts';
import { DataPaths } from './data-paths.ts';
import { databaseIn } from './databases.ts';
import { directoryDriver } from './directory-driver.ts';
import type { StorageDriver } from './driver.ts';
import { archiveUserPrefix, backupUserPrefix, VolumeMounts } from './mounts.ts';
import { checkName, checkOptions, deviceOf, differs, diskOf, limitOf } from './options.ts';
import type { Pool } from './pool/port.ts';
import { CheckpointRoom } from './room.ts';
import type { Room } from './space.ts';
import { Staging } from './staging.ts';
import type { SwapPaths } from './swap.ts';
import { Trash } from './trash.ts';
import type {
  RemoveOptions,
  Volume,
  VolumeListener,
  VolumeRequest,
  VolumeSnapshot,
  VolumeStore,
  VolumeStoreOptions,
} from './types.ts';
import { anonymousLabel, markKept, readVolume, unreadableVolume, updateVolume, writeVolume } from './volume-file.ts';
import type { VolumeFile } from './volume-file.ts';

/** Opens the store and finishes removals that were interrupted. */
export async function openVolumeStore(options: VolumeStoreOptions): Promise<VolumeStore> {
  const store = new LocalVolumes(options);
  await store.open();
  return store;
}

/** A directory per volume: `volume.json` and the content in `_data`, as Docker lays it out. It may be a subvolume of the pool. */
class LocalVolumes implements VolumeStore {
  readonly driver: StorageDriver;
  readonly data: DataPaths;
  readonly pool: Pool | undefined;
  readonly trash: Trash;
  readonly checkpoints: Checkpoints;
  readonly room: Room;
  readonly #options: VolumeStoreOptions;
  readonly #staging: Staging;
  readonly #volumes = new Map<string, Volume>();
  readonly #mounts: VolumeMounts;
  readonly #reserved = new Map<string, readonly string[]>();
  readonly #lock = new KeyedLock();
  readonly #listeners = new Set<VolumeListener>();

  constructor(options: VolumeStoreOptions) {
    this.#options = options;
    this.driver = options.driver ?? directoryDriver;
    this.pool = options.pool;
    this.data = new DataPaths(options.root, this.driver);
    this.#mounts = new VolumeMounts(this.data);
    this.#staging = new Staging({ ...options, driver: this.driver, data: this.data });
    this.trash = new Trash({ ...options, driver: this.driver, staging: this.#staging });
    this.checkpoints = new Checkpoints({ ...options, driver: this.driver, staging: this.#staging });
    this.room = new CheckpointRoom({ ...options, driver: this.driver, checkpoints: this.checkpoints });
  }

  async open(): Promise<void> {
    const { root, log } = this.#options;
    this.driver.create(root, 0o701);
    this.data.load();
    await this.pool?.open(this.room);
    await this.#staging.clear();
    this.trash.open();
    this.checkpoints.open();
    for (const name of this.driver.list(root).filter((one) => !one.startsWith('.'))) {
      const directory = this.#directory(name);
      const volume = readVolume(directory) ?? (this.pool?.holds(directory) ? unreadableVolume(directory) : undefined);
      if (volume !== undefined) {
        this.#volumes.set(name, volume);
        this.#mounts.restore(volume, directory);
      } else log?.warn({ directory }, 'ignoring a directory without volume.json');
    }
  }

  async close(): Promise<void> {
    await this.trash.close();
    await this.#staging.settled();
    await this.pool?.close();
  }

  databaseIn(path: string): ReturnType<typeof databaseIn> {
    const root = this.data.tryLocate(this.data.hostPathOf(path));
    return root === undefined ? undefined : databaseIn(this.driver, root);
  }

  async ensure(request: VolumeRequest): Promise<Volume> {
    if (request.driver !== 'local' && request.driver !== '') {
      throw new AppError(
        'notFound',
        `error looking up volume plugin ${request.driver}: plugin "${request.driver}" not found`,
      );
    }
    checkOptions(request.driverOptions);
    const [problem] = errorsOf(checkLabel(label.access, request.labels));
    if (problem !== undefined) throw new AppError('invalid', problem);
    const name = request.name === '' ? randomBytes(32).toString('hex') : request.name;
    checkName(name);
    return await this.#lock.run(name, async () => {
      this.#requireMounted(name);
      const known = this.find(name);
      // Also create the volume if its directory is missing, because someone may have deleted its files without the agent.
      if (known === undefined || !this.driver.exists(this.#directory(name))) return await this.#create(name, request);
      if (request.content !== undefined) throw new AppError('conflict', `volume ${name} already exists`);
      if (deviceOf(known) === undefined) this.driver.create(known.path, 0o755);
      if (!differs(request.driverOptions, known.options)) return known;
      throw new AppError(
        'conflict',
        `a volume named ${name} already exists with other options. Choose a different volume name.`,
      );
    });
  }

  inspect(name: string): Volume {
    const volume = this.find(name);
    if (volume === undefined) throw new AppError('notFound', `get ${name}: no such volume`);
    return volume;
  }

  find(name: string): Volume | undefined {
    const known = this.#volumes.get(name);
    // Reread a volume that was unreadable, which an empty `createdAt` shows, because its pool may have been mounted since.
    const volume = known?.createdAt === '' ? (readVolume(this.#directory(name)) ?? known) : known;
    if (volume !== undefined) this.#volumes.set(name, volume);
    return volume;
  }

  isPooled(name: string): boolean {
    const directory = this.directoryOf(name);
    return this.pool?.holds(directory) === true && this.pool.inspect(directory) !== undefined;
  }

  isUnmounted(name: string): boolean {
    return this.pool?.holds(this.#directory(name)) === true && !this.driver.exists(this.#directory(name));
  }

  directoryOf(name: string): string {
    checkName(name);
    return this.#directory(name);
  }

  load(name: string): void {
    const volume = readVolume(this.#directory(name));
    if (volume === undefined) throw new AppError('notFound', `volume ${name} has no readable volume.json`);
    this.#volumes.set(name, volume);
    for (const listener of this.#listeners) listener('create', volume);
  }

  subscribe(listener: VolumeListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  list(): readonly Volume[] {
    return [...this.#volumes.keys()].toSorted().map((name) => this.inspect(name));
  }

  reserve(names: readonly string[], containerId: string): () => void {
    this.#reserved.set(containerId, names);
    return () => this.#reserved.delete(containerId);
  }

  mount(name: string, containerId: string): Promise<string> {
    return this.#lock.run(name, async () => {
      const volume = this.inspect(name);
      this.#requireMounted(name);
      await this.#mounts.mount(volume, this.#directory(name), containerId);
      return volume.path;
    });
  }

  async hold(names: readonly string[]): Promise<AsyncDisposable> {
    const user = archiveUserPrefix + randomUUID();
    try {
      for (const name of names) await this.mount(name, user);
    } catch (error) {
      await this.release(user);
      throw error;
    }
    return { [Symbol.asyncDispose]: () => this.release(user) };
  }

  async release(containerId: string): Promise<void> {
    const used = this.#mounts.volumesOf(containerId).map((name) => this.inspect(name));
    await Promise.all(used.map((volume) => this.#mounts.unmount(volume, this.#directory(volume.name), containerId)));
  }

  async remove(name: string, { mustExist = false, keepFor }: RemoveOptions = {}): Promise<void> {
    await this.#lock.run(name, async () => {
      if (!this.#volumes.has(name)) {
        if (mustExist) this.inspect(name);
        return;
      }
      const isKept = keepFor !== undefined && this.#hasOwnData(name);
      if (isKept) await this.trash.prepare(name, keepFor);
      const users = this.users(name);
      if (users.length > 0) {
        const detail = users.every((user) => user.startsWith(backupUserPrefix))
          ? 'a backup is reading it; repeat the command when that has ended'
          : `[${users.join(', ')}]`;
        throw new AppError('conflict', `remove ${name}: volume is in use - ${detail}`);
      }
      const volume = this.inspect(name);
      // Unmount the device in case it is still mounted, so that deleting the volume's directory cannot delete the device's data.
      if (deviceOf(volume) !== undefined) unmount(volume.path, { lazy: true, missingOk: true });
      const removal = isKept ? this.trash.add(name, keepFor) : this.#staging.discard(this.#directory(name));
      this.#forget(volume);
      await removal;
    });
  }

  async undelete(name: string): Promise<void> {
    await this.#lock.run(name, async () => {
      await this.trash.takeOut(name);
      this.load(name);
      await fsyncPath(this.#options.root);
    });
  }

  async markUsedByTask(name: string): Promise<void> {
    await this.#lock.run(name, async () => {
      const volume = this.find(name);
      if (volume === undefined || volume.usedByTask === true) return;
      this.#volumes.set(name, { ...volume, usedByTask: true });
      await updateVolume(this.#directory(name), { usedByTask: true });
    });
  }

  async snapshot(name: string): Promise<VolumeSnapshot | undefined> {
    return this.isPooled(name) ? this.#staging.snapshot(this.#directory(name)) : undefined;
  }

  stagingOf(key: string): string {
    return this.#staging.pathOf(key);
  }

  discard(staging: string): Promise<void> {
    return this.#staging.discard(staging);
  }

  swap(paths: SwapPaths, requireUnused: () => void): Promise<void> {
    return this.#staging.swap(paths, requireUnused);
  }

  async replace(name: string, staged: string | undefined, decide: () => Promise<string | undefined>): Promise<void> {
    const directory = this.directoryOf(name);
    await this.#lock.run(name, async () => {
      this.#requireMounted(name);
      const [user] = this.#mounts.usersOf(name);
      if (user !== undefined) throw new AppError('conflict', `volume ${name} is in use by container ${user}`);
      const keepAs = await decide();
      const old = this.find(name);
      const exists = this.driver.exists(directory);
      const isKept = exists && keepAs !== undefined;
      if (isKept) {
        if (this.driver.exists(this.directoryOf(keepAs)))
          throw new AppError('conflict', `cannot keep volume ${name} as ${keepAs}, which already exists`);
        // Label the old volume as set aside before it is renamed, so that it is protected from pruning at all times.
        await markKept(directory, name);
      }
      const kept = isKept ? this.#directory(keepAs) : this.#staging.pathOf();
      try {
        if (staged !== undefined) await this.#staging.swap({ incoming: staged, live: directory, kept });
        else if (isKept) this.driver.rename(directory, kept);
      } catch (error) {
        if (isKept && old !== undefined && !this.driver.exists(kept))
          await updateVolume(directory, { labels: old.labels });
        throw error;
      } finally {
        // Reload the volumes even after an error, because a swap can be complete although the removal of its journal has failed.
        if (isKept && this.driver.exists(kept)) this.load(keepAs);
        if (staged !== undefined && !this.driver.exists(staged) && this.driver.exists(directory)) this.load(name);
      }
      if (staged === undefined && old !== undefined) this.#forget(old);
      if (!isKept) this.#staging.discardLater(staged === undefined ? directory : kept);
      await fsyncPath(this.#options.root);
    });
  }

  async size(name: string): Promise<number> {
    const volume = this.inspect(name);
    return deviceOf(volume) === undefined ? this.driver.sizeBytes(volume.path) : -1;
  }

  users(name: string): readonly string[] {
    const creating = [...this.#reserved].flatMap(([id, names]) => (names.includes(name) ? [id] : []));
    return [...new Set([...creating, ...(this.#options.usersOf?.(name) ?? []), ...this.#mounts.usersOf(name)])];
  }

  /** Creates a volume in a staging directory, which is renamed into place last, so that a crash leaves no partial volume. */
  async #create(name: string, request: VolumeRequest): Promise<Volume> {
    const staging = this.#staging.pathOf();
    const isAnonymous = request.name === '' || request.anonymous === true;
    const labels = isAnonymous ? { [anonymousLabel]: '', ...request.labels } : request.labels;
    const createdAt = new Date(this.#options.clock.now()).toISOString();
    const file: VolumeFile = { name, labels, options: request.driverOptions, createdAt, usedByTask: false };
    try {
      const isReplicated =
        (request.isPooled ?? volumeOptionsOf(labels).copies > 1) && obstacleToCopies(labels, file) === undefined;
      const isPooled = isReplicated && request.content === undefined && (await this.#staging.tryPool(staging));
      this.driver.create(staging, 0o701);
      if (isPooled) await this.pool?.makeDirectory(join(staging, '_data'), 0o755);
      else this.driver.create(join(staging, '_data'), 0o755);
      if (request.content !== undefined) this.driver.rename(request.content, join(staging, '_data'));
      const limitBytes = limitOf(file.options);
      if (limitBytes !== undefined) await makeDiskFile(diskOf(staging), limitBytes);
      await writeVolume(staging, file);
      if (isPooled) await this.pool?.sync();
      this.driver.rename(staging, this.#directory(name));
      // Sync the store's directory too, because syncing the pool does not cover the volume's link on the host's file system.
      if (isPooled) await fsyncPath(this.#options.root);
    } catch (error) {
      await this.#staging.discard(staging);
      throw error;
    }
    this.load(name);
    return this.inspect(name);
  }

  /**
   * Whether removing the volume would lose data. It would not for a volume on a device or for a clone, whose data survives elsewhere. A
   * volume with a size limit always counts as having data, because its content is visible only while it is mounted.
   */
  #hasOwnData(name: string): boolean {
    this.#requireMounted(name);
    const { labels, options, path } = this.inspect(name);
    if (isDisposable(labels) || label.clonedFrom.key in labels || options['device'] !== undefined) return false;
    return limitOf(options) !== undefined || (this.driver.exists(path) && this.driver.contentOf(path) !== 'empty');
  }

  #forget(volume: Volume): void {
    this.#volumes.delete(volume.name);
    for (const listener of this.#listeners) listener('remove', volume);
  }

  #requireMounted(name: string): void {
    if (!this.isUnmounted(name)) return;
    const advice = "see the agent's log";
    throw new AppError('failedPrecondition', `volume ${name} is in a pool that is not mounted, or missing; ${advice}`);
  }

  #directory(name: string): string {
    return join(this.#options.root, name);
  }
}
