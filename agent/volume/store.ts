import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readFileSync, readdirSync, renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { makeDiskFile, run, writeFileAtomic } from '../host/index.ts';
import { unmountDevice } from './device.ts';
import { VolumeMounts } from './mounts.ts';
import { checkName, checkOptions, deviceOf, differs, diskOf, limitOf } from './options.ts';
import type {
  Volume,
  VolumeListener,
  VolumeLog,
  VolumePruneOptions,
  VolumeRequest,
  VolumeStore,
  VolumeStoreOptions,
} from './types.ts';

/** Docker marks volumes without a name of the user's by this label; its clients look for it. */
const anonymousLabel = 'com.docker.volume.anonymous';

/** What is written of a volume; its place says the rest. */
type VolumeFile = Pick<Volume, 'name' | 'labels' | 'options' | 'createdAt'>;

const silent: VolumeLog = { warn: () => undefined };

/** Opens the store and finishes removals that were interrupted. */
export async function openVolumeStore(options: VolumeStoreOptions): Promise<VolumeStore> {
  const store = new LocalVolumes(options);
  await store.open();
  return store;
}

/** A folder per volume: `volume.json` and the content in `_data`, as Docker lays it out. */
class LocalVolumes implements VolumeStore {
  readonly #root: string;
  readonly #log: VolumeLog;
  readonly #containersOf: (name: string) => readonly string[];
  readonly #volumes = new Map<string, Volume>();
  readonly #mounts = new VolumeMounts();
  readonly #reserved = new Map<string, readonly string[]>();
  readonly #lock = new KeyedLock();
  readonly #listeners = new Set<VolumeListener>();

  constructor({ root, log = silent, usersOf = () => [] }: VolumeStoreOptions) {
    this.#root = root;
    this.#log = log;
    this.#containersOf = usersOf;
  }

  async open(): Promise<void> {
    mkdirSync(this.#root, { recursive: true, mode: 0o701 });
    for (const name of readdirSync(this.#root)) {
      const folder = this.#folder(name);
      const volume = this.#read(name);
      if (volume !== undefined) {
        this.#volumes.set(name, volume);
        this.#mounts.restore(volume, folder);
      } else if (name.startsWith(temporaryPrefix)) await rm(folder, { recursive: true, force: true });
      else if (!name.startsWith('.')) this.#log.warn({ folder }, 'ignoring a directory without volume.json');
    }
  }

  async ensure(request: VolumeRequest): Promise<Volume> {
    if (request.driver !== 'local' && request.driver !== '') {
      throw new AppError(
        'notFound',
        `error looking up volume plugin ${request.driver}: plugin "${request.driver}" not found`,
      );
    }
    checkOptions(request.driverOptions);
    const name = request.name === '' ? randomBytes(32).toString('hex') : request.name;
    checkName(name);
    return await this.#lock.run(name, async () => {
      const known = this.#volumes.get(name);
      // Its files may have been deleted behind the agent's back.
      if (known === undefined || !existsSync(this.#folder(name))) return await this.#create(name, request);
      if (request.content !== undefined) throw new AppError('conflict', `volume ${name} already exists`);
      if (deviceOf(known) === undefined) mkdirSync(known.path, { recursive: true, mode: 0o755 });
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
    return this.#folder(name);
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
    await this.#mounts.mount(volume, this.#folder(name), containerId);
    return volume.path;
  }

  async release(containerId: string): Promise<void> {
    const used = this.#mounts.volumesOf(containerId).map((name) => this.inspect(name));
    await Promise.all(used.map((volume) => this.#mounts.unmount(volume, this.#folder(volume.name), containerId)));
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
      // What is on the device is not the volume's to delete, should it be mounted against all expectation.
      if (deviceOf(volume) !== undefined) unmountDevice(volume.path);
      // The volume is gone at once; its content may take a while, and is finished off at the next start if need be.
      if (!existsSync(this.#folder(name))) return;
      const trash = this.#folder(`${temporaryPrefix}${randomBytes(8).toString('hex')}`);
      renameSync(this.#folder(name), trash);
      await rm(join(trash, 'volume.json'), { force: true });
      await rm(trash, { recursive: true, force: true });
    });
  }

  async prune({ all = false, accept }: VolumePruneOptions = {}): Promise<{
    removed: string[];
    bytesReclaimed: number;
  }> {
    const removed: string[] = [];
    let bytesReclaimed = 0;
    for (const volume of this.list()) {
      if (this.find(volume.name) !== volume) continue;
      const wanted = (all || volume.anonymous) && accept?.(volume) !== false;
      if (!wanted || this.users(volume.name).length > 0) continue;
      const bytes = await this.size(volume.name);
      try {
        await this.remove(volume.name);
      } catch (error) {
        // A container took it in the meantime.
        if (error instanceof AppError && error.code === 'conflict') continue;
        throw error;
      }
      removed.push(volume.name);
      bytesReclaimed += Math.max(0, bytes);
    }
    return { removed, bytesReclaimed };
  }

  async size(name: string): Promise<number> {
    const volume = this.inspect(name);
    if (deviceOf(volume) !== undefined) return -1;
    // A program of its own: walking a large volume must not stop the agent. Files may vanish meanwhile, which it reports as 1.
    const { stdout } = await run('du', ['-s', '--apparent-size', '--block-size=1', volume.path]);
    return Number.parseInt(stdout, 10) || 0;
  }

  users(name: string): readonly string[] {
    const creating = [...this.#reserved].flatMap(([id, names]) => (names.includes(name) ? [id] : []));
    return [...new Set([...creating, ...this.#containersOf(name), ...this.#mounts.usersOf(name)])];
  }

  /** The folder gets its name last: a volume that is there is whole. */
  async #create(name: string, request: VolumeRequest): Promise<Volume> {
    const fresh = this.#folder(`${temporaryPrefix}${randomBytes(8).toString('hex')}`);
    const isAnonymous = request.name === '' || request.anonymous === true;
    const labels = isAnonymous ? { [anonymousLabel]: '', ...request.labels } : request.labels;
    const file: VolumeFile = { name, labels, options: request.driverOptions, createdAt: new Date().toISOString() };
    try {
      mkdirSync(join(fresh, '_data'), { recursive: true });
      chmodSync(fresh, 0o701);
      chmodSync(join(fresh, '_data'), 0o755);
      if (request.content !== undefined) renameSync(request.content, join(fresh, '_data'));
      const limitBytes = limitOf(file.options);
      if (limitBytes !== undefined) await makeDiskFile(diskOf(fresh), limitBytes);
      await writeFileAtomic(join(fresh, 'volume.json'), JSON.stringify(file));
      renameSync(fresh, this.#folder(name));
    } catch (error) {
      await rm(fresh, { recursive: true, force: true });
      throw error;
    }
    const volume = this.#describe(file);
    this.#volumes.set(name, volume);
    for (const listener of this.#listeners) listener('create', volume);
    return volume;
  }

  #describe(file: VolumeFile): Volume {
    const path = join(this.#folder(file.name), '_data');
    return { ...file, driver: 'local', path, anonymous: anonymousLabel in file.labels };
  }

  #read(name: string): Volume | undefined {
    if (name.startsWith(temporaryPrefix)) return undefined;
    try {
      const file: VolumeFile = JSON.parse(readFileSync(join(this.#folder(name), 'volume.json'), 'utf8'));
      return this.#describe({ ...file, name });
    } catch {
      return undefined;
    }
  }

  #folder(name: string): string {
    return join(this.#root, name);
  }
}

/** Volumes' names never start with a dot. */
export const temporaryPrefix = '.new-';
