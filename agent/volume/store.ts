import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { problemsOfVolumeAccess } from '../../proto/model/data-access.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { makeDiskFile, readJsonIfValid, writeFileAtomic } from '../host/index.ts';
import { databaseIn } from './databases.ts';
import { unmountDevice } from './device.ts';
import { directoryDriver } from './directory-driver.ts';
import type { StorageDriver } from './driver.ts';
import { VolumeMounts } from './mounts.ts';
import { checkName, checkOptions, deviceOf, differs, diskOf, limitOf } from './options.ts';
import type { Volume, VolumeListener, VolumeRequest, VolumeStore, VolumeStoreOptions } from './types.ts';

/** Docker's clients recognize anonymous volumes by this label. */
const anonymousLabel = 'com.docker.volume.anonymous';

/** The content of `volume.json`. */
type VolumeFile = Pick<Volume, 'name' | 'labels' | 'options' | 'createdAt' | 'usedByTask'>;

/** Opens the store and finishes removals that were interrupted. */
export async function openVolumeStore(options: VolumeStoreOptions): Promise<VolumeStore> {
  const store = new LocalVolumes(options);
  await store.open();
  return store;
}

/** A directory per volume: `volume.json` and the content in `_data`, as Docker lays it out. */
class LocalVolumes implements VolumeStore {
  readonly driver: StorageDriver;
  readonly #options: VolumeStoreOptions;
  readonly #volumes = new Map<string, Volume>();
  readonly #mounts = new VolumeMounts();
  readonly #reserved = new Map<string, readonly string[]>();
  readonly #lock = new KeyedLock();
  readonly #listeners = new Set<VolumeListener>();

  constructor(options: VolumeStoreOptions) {
    this.#options = options;
    this.driver = options.driver ?? directoryDriver;
  }

  async open(): Promise<void> {
    const { root, log } = this.#options;
    this.driver.create(root, 0o701);
    for (const name of this.driver.list(root)) {
      const directory = this.#directory(name);
      const volume = this.#read(name);
      if (volume !== undefined) {
        this.#volumes.set(name, volume);
        this.#mounts.restore(volume, directory);
      } else if (name.startsWith(temporaryPrefix)) await this.driver.remove(directory);
      else if (!name.startsWith('.')) log?.warn({ directory }, 'ignoring a directory without volume.json');
    }
  }

  databaseIn(path: string): ReturnType<typeof databaseIn> {
    return databaseIn(this.driver, path);
  }

  async ensure(request: VolumeRequest): Promise<Volume> {
    if (request.driver !== 'local' && request.driver !== '') {
      throw new AppError(
        'notFound',
        `error looking up volume plugin ${request.driver}: plugin "${request.driver}" not found`,
      );
    }
    checkOptions(request.driverOptions);
    const [problem] = problemsOfVolumeAccess(request.labels);
    if (problem !== undefined) throw new AppError('invalid', problem);
    const name = request.name === '' ? randomBytes(32).toString('hex') : request.name;
    checkName(name);
    return await this.#lock.run(name, async () => {
      const known = this.#volumes.get(name);
      // Its files may have been deleted behind the agent's back.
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
    const volume = this.#volumes.get(name);
    if (volume === undefined) throw new AppError('notFound', `get ${name}: no such volume`);
    return volume;
  }

  find(name: string): Volume | undefined {
    return this.#volumes.get(name);
  }

  directoryOf(name: string): string {
    checkName(name);
    return this.#directory(name);
  }

  load(name: string): void {
    const volume = this.#read(name);
    if (volume === undefined) throw new AppError('notFound', `volume ${name} has no readable volume.json`);
    this.#volumes.set(name, volume);
    for (const listener of this.#listeners) listener('create', volume);
  }

  subscribe(listener: VolumeListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  list(): readonly Volume[] {
    return [...this.#volumes.values()].toSorted((left, right) => (left.name < right.name ? -1 : 1));
  }

  reserve(names: readonly string[], containerId: string): () => void {
    this.#reserved.set(containerId, names);
    return () => this.#reserved.delete(containerId);
  }

  async mount(name: string, containerId: string): Promise<string> {
    const volume = this.inspect(name);
    await this.#mounts.mount(volume, this.#directory(name), containerId);
    return volume.path;
  }

  async release(containerId: string): Promise<void> {
    const used = this.#mounts.volumesOf(containerId).map((name) => this.inspect(name));
    await Promise.all(used.map((volume) => this.#mounts.unmount(volume, this.#directory(volume.name), containerId)));
  }

  async remove(name: string, { mustExist = false }: { readonly mustExist?: boolean } = {}): Promise<void> {
    await this.#lock.run(name, async () => {
      if (!this.#volumes.has(name)) {
        if (mustExist) this.inspect(name);
        return;
      }
      const users = this.users(name);
      if (users.length > 0) throw new AppError('conflict', `remove ${name}: volume is in use - [${users.join(', ')}]`);
      const volume = this.inspect(name);
      this.#volumes.delete(name);
      for (const listener of this.#listeners) listener('remove', volume);
      // If the device is unexpectedly still mounted, its data must not be deleted.
      if (deviceOf(volume) !== undefined) unmountDevice(volume.path);
      // The rename removes the volume at once. The next start finishes an interrupted deletion.
      if (!this.driver.exists(this.#directory(name))) return;
      const trash = this.#directory(`${temporaryPrefix}${randomBytes(8).toString('hex')}`);
      this.driver.rename(this.#directory(name), trash);
      await this.driver.remove(trash);
    });
  }

  async markUsedByTask(name: string): Promise<void> {
    await this.#lock.run(name, async () => {
      const volume = this.#volumes.get(name);
      if (volume === undefined || volume.usedByTask === true) return;
      this.#volumes.set(name, { ...volume, usedByTask: true });
      const path = join(this.#directory(name), 'volume.json');
      const file = readJsonIfValid<VolumeFile>(path);
      if (file !== undefined) await writeFileAtomic(path, JSON.stringify({ ...file, usedByTask: true }));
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

  /** The directory is renamed into place last, so a crash leaves no partial volume. */
  async #create(name: string, request: VolumeRequest): Promise<Volume> {
    const staging = this.#directory(`${temporaryPrefix}${randomBytes(8).toString('hex')}`);
    const isAnonymous = request.name === '' || request.anonymous === true;
    const labels = isAnonymous ? { [anonymousLabel]: '', ...request.labels } : request.labels;
    const createdAt = new Date(this.#options.clock.now()).toISOString();
    const file: VolumeFile = { name, labels, options: request.driverOptions, createdAt, usedByTask: false };
    try {
      this.driver.create(staging, 0o701);
      this.driver.create(join(staging, '_data'), 0o755);
      if (request.content !== undefined) this.driver.rename(request.content, join(staging, '_data'));
      const limitBytes = limitOf(file.options);
      if (limitBytes !== undefined) await makeDiskFile(diskOf(staging), limitBytes);
      await writeFileAtomic(join(staging, 'volume.json'), JSON.stringify(file));
      this.driver.rename(staging, this.#directory(name));
    } catch (error) {
      await this.driver.remove(staging);
      throw error;
    }
    this.load(name);
    return this.inspect(name);
  }

  #read(name: string): Volume | undefined {
    if (name.startsWith(temporaryPrefix)) return undefined;
    const file = readJsonIfValid<VolumeFile | null>(join(this.#directory(name), 'volume.json'));
    if (!(file?.labels instanceof Object)) return undefined;
    const path = join(this.#directory(name), '_data');
    return { ...file, name, driver: 'local', path, anonymous: anonymousLabel in file.labels };
  }

  #directory(name: string): string {
    return join(this.#options.root, name);
  }
}

/** Volumes' names never start with a dot. */
export const temporaryPrefix = '.new-';
