import type { Clock, Log } from '../../proto/base/index.ts';
import type { DatabaseKind } from '../../proto/gen/tallship/v1/DatabaseKind.ts';
import type { DeletedVolume } from '../../proto/model/data/deleted-volume.ts';
import type { DataPaths } from './data-paths.ts';
import type { StorageDriver } from './driver.ts';
import type { Pool } from './pool/port.ts';
import type { Room } from './space.ts';
import type { SwapPaths } from './swap.ts';

export interface Volume {
  readonly name: string;
  /** Always `local`: the one driver of this host. */
  readonly driver: string;
  /** The data directory. A volume on a device has its data there only while a container has it mounted. */
  readonly path: string;
  readonly labels: Readonly<Record<string, string>>;
  /** `type`, `device` and `o`, as given to mount(8); `size`, the limit of a tmpfs or of a plain volume. */
  readonly options: Readonly<Record<string, string>>;
  /** The creation time, in RFC 3339 format. */
  readonly createdAt: string;
  /** Whether the volume was created for one container, with a generated name. */
  readonly anonymous: boolean;
  /** Whether a task has mounted the volume, here or before it was moved here. Absent for a volume that is older than this field. */
  readonly usedByTask?: boolean;
}

export interface VolumeRequest {
  /** The volume's name, or an empty string for an anonymous volume. */
  readonly name: string;
  /** Whether the volume is anonymous. An empty name implies it. */
  readonly anonymous?: boolean;
  /** Creates the volume in the btrfs pool if possible, as the label `tallship.copies` does. */
  readonly isPooled?: boolean;
  /** A directory on the store's file system that becomes the content. The volume must not exist yet. */
  readonly content?: string;
  readonly driver: string;
  readonly driverOptions: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
}

/** The service and slot that used an anonymous volume. `isStale` is set if a copy on another node has replaced this one. */
export type VolumeOrigin = Pick<DeletedVolume, 'service' | 'serviceId' | 'slot' | 'target' | 'isStale'>;

/** The volumes that were removed with `keepFor`, until they expire. */
export interface DeletedVolumes {
  readonly isEmpty: boolean;
  list(): Promise<DeletedVolume[]>;
  /** Deletes an entry permanently. Throws `notFound` for an unknown name. */
  remove(name: string): Promise<void>;
  /** Deletes the service's volumes from the trash, and makes its other volumes skip the trash when they are removed. */
  waive(serviceId: string): Promise<void>;
}

/** The copies that deploys have made for checkpoints. Their names sort by age, and those of one checkpoint differ in a last `-NUMBER`. */
export interface CheckpointStore {
  list(): string[];
  /** The copies that no running or failed deploy needs. Any other copy is guarded, which includes all of them after the agent's start. */
  unguarded(): string[];
  /** Replaces the list of unguarded copies. */
  unguard(names: readonly string[]): void;
  /** Calls the listener when either list changes. Returns the function that unsubscribes. */
  subscribe(listener: () => void): () => void;
  /** The copy's entry in the store's directory. Throws `invalid` for a bad name. */
  pathOf(name: string): string;
  /** Gives a name to a complete copy at a path from `stagingOf`. */
  add(name: string, staged: string): Promise<void>;
  /** Calls `work` with the path of a copy's data, and keeps the copy from being removed, and its checkpoint from being evicted, meanwhile. */
  read<T>(name: string, work: (path: string) => Promise<T>): Promise<T>;
  /** Keeps all copies of the named copies' checkpoints from being evicted, until `release(holder)` or the end of the agent. */
  hold(holder: string, names: readonly string[]): void;
  /** Has the named copies evicted after all others, for as long as `hold` would keep them. */
  evictLast(holder: string, names: readonly string[]): void;
  release(holder: string): void;
  /** Moves a copy's data to `to`, until `endLoan`. The copy stays listed meanwhile. Returns false if `to` is on another mount. */
  lend(name: string, to: string): boolean;
  /** If a copy's data is lent, moves it back from `from`. Without that path, or if nothing is there, deletes the copy. */
  endLoan(name: string, from?: string): Promise<void>;
  /** Deletes a copy, if it exists. Returns false if the copy stays, because it is being read. */
  remove(name: string): Promise<boolean>;
}

export interface RemoveOptions {
  /** Makes a missing volume an error. */
  readonly mustExist?: boolean;
  /** Moves the volume to the trash, unless it has no data of its own. */
  readonly keepFor?: VolumeOrigin;
}

export type VolumeListener = (action: 'create' | 'remove', volume: Volume) => void;

export interface VolumeStoreOptions {
  /** The store's directory in the agent's state directory, such as `/var/lib/tallship/volumes`. It is created if it is missing. */
  readonly root: string;
  readonly clock: Clock;
  readonly driver?: StorageDriver;
  /** The btrfs pool. Without a pool, no volume can be replicated. */
  readonly pool?: Pool;
  readonly log?: Pick<Log, 'warn'>;
  /** IDs of the containers that use a volume, including stopped ones. They protect it from removal. */
  readonly usersOf?: (name: string) => readonly string[];
}

/** A volume's content at one instant. */
export interface VolumeSnapshot {
  /** The read-only directory that has the snapshot's content. */
  readonly path: string;
  release(): Promise<void>;
}

/** The volumes of one host. Errors are `AppError`s with Docker's texts. */
export interface VolumeStore {
  readonly driver: StorageDriver;
  /** Opens the data of volumes and of bind mounts. */
  readonly data: DataPaths;
  readonly pool: Pool | undefined;
  readonly trash: DeletedVolumes;
  readonly checkpoints: CheckpointStore;
  readonly room: Room;
  /** Creates the volume if it is missing. Throws `conflict` if it has other options; a request without options accepts any. */
  ensure(request: VolumeRequest): Promise<Volume>;
  /** Returns a volume. Throws `notFound` for an unknown name. */
  inspect(name: string): Volume;
  find(name: string): Volume | undefined;
  /** Where a volume's metadata and content are, or would be. Throws `invalid` for a bad name. */
  directoryOf(name: string): string;
  /** Registers a complete volume that was renamed to `directoryOf(name)`. */
  load(name: string): void;
  /** Calls the listener when a volume is created or removed. Returns the function that unsubscribes. */
  subscribe(listener: VolumeListener): () => void;
  /** The kind of database at a host path, if there is one. */
  databaseIn(path: string): DatabaseKind | undefined;
  /** Returns all volumes, sorted by name. */
  list(): readonly Volume[];
  /** Counts a container that is being created as a user of these volumes, until the returned function is called. */
  reserve(names: readonly string[], containerId: string): () => void;
  /** Mounts the volume until the container's `release`, and returns its path. */
  mount(name: string, containerId: string): Promise<string>;
  /** Unmounts a container's volumes. The container need not exist any more. */
  release(containerId: string): Promise<void>;
  /** Mounts volumes for a copy of files, and keeps them from being removed, until the result is disposed. */
  hold(names: readonly string[]): Promise<AsyncDisposable>;
  /** Removes a volume. Throws `conflict` while a container uses it. */
  remove(name: string, options?: RemoveOptions): Promise<void>;
  /** Turns an entry of the trash into a named volume, which no prune deletes. */
  undelete(name: string): Promise<void>;
  markUsedByTask(name: string): Promise<void>;
  /** Whether the volume is a subvolume of the pool. */
  isPooled(name: string): boolean;
  /** Whether the volume is in a pool that is not mounted. */
  isUnmounted(name: string): boolean;
  /**
   * Takes a read-only snapshot, or returns undefined if the volume is not in the pool. The agent's next start deletes a snapshot that was
   * not released.
   */
  snapshot(name: string): Promise<VolumeSnapshot | undefined>;
  /**
   * Returns a path at which to build a volume for `replace`; the same key gives the same path. The agent's next start deletes what is
   * there.
   */
  stagingOf(key: string): string;
  /** Deletes what is at a path from `stagingOf`. */
  discard(staging: string): Promise<void>;
  /**
   * Carries out a swap whole or not at all, even if the agent dies. The paths belong to an open place (`DataPaths.open`). `requireUnused`
   * runs right before the first rename.
   */
  swap(paths: SwapPaths, requireUnused: () => void): Promise<void>;
  /**
   * Replaces a volume with a staged one, or removes it if `staged` is undefined. No container can mount it meanwhile. `decide` checks that
   * no container is running on it, and returns the name under which to keep the old volume, or undefined to delete it.
   */
  replace(name: string, staged: string | undefined, decide: () => Promise<string | undefined>): Promise<void>;
  /** Waits for deletions, and stops watching the pool. */
  close(): Promise<void>;
  /** Returns a volume's size in bytes, or -1 for a volume on a device of its own. */
  size(name: string): Promise<number>;
  /** The IDs of the containers that use the volume, including stopped ones. */
  users(name: string): readonly string[];
}
