/** A volume of this host. `name`, `driver` and `path` are what containers need; the rest is for people. */
export interface Volume {
  readonly name: string;
  /** Always `local`: the one driver of this host. */
  readonly driver: string;
  /** Folder with the volume's content; for volumes on a device, while some container has it mounted. */
  readonly path: string;
  readonly labels: Readonly<Record<string, string>>;
  /** `type`, `device` and `o`, as given to mount(8); `size`, the limit of a tmpfs or of a plain volume. */
  readonly options: Readonly<Record<string, string>>;
  /** RFC 3339. */
  readonly createdAt: string;
  /** Made for one container, without a name by the user. */
  readonly anonymous: boolean;
}

export interface VolumeRequest {
  /** Empty for an anonymous volume. */
  readonly name: string;
  /** Made for one container; a volume without a name always is. */
  readonly anonymous?: boolean;
  /** A directory on the store's file system that becomes the content. The volume must not exist yet. */
  readonly content?: string;
  readonly driver: string;
  readonly driverOptions: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
}

export type VolumeListener = (action: 'create' | 'remove', volume: Volume) => void;

export interface VolumeLog {
  warn(details: object, message: string): void;
}

export interface VolumeStoreOptions {
  /** Folder of the store, e.g. `/var/lib/tallship/volumes`; made when absent. */
  readonly root: string;
  readonly log?: VolumeLog;
  /** Ids of all containers, stopped ones too, that have a volume of that name: they protect it from removal. */
  readonly usersOf?: (name: string) => readonly string[];
}

export interface VolumePruneOptions {
  /** Also volumes that a user named; else only anonymous ones. */
  readonly all?: boolean;
  /** Keeps volumes for which this is false. */
  readonly accept?: (volume: Volume) => boolean;
}

/** The volumes of one host. Errors are `AppError`s with Docker's texts. */
export interface VolumeStore {
  /**
   * The volume of that name, made when it is missing; an empty name makes an anonymous one. Throws `conflict` when it exists with
   * another driver or other options; a request without options takes any.
   */
  ensure(request: VolumeRequest): Promise<Volume>;
  /** Throws `notFound` for an unknown name. */
  inspect(name: string): Volume;
  find(name: string): Volume | undefined;
  /** Where a volume's metadata and content are, or would be. Throws `invalid` for a bad name. */
  directoryOf(name: string): string;
  /** Registers a complete volume that was renamed to `directoryOf(name)`. */
  load(name: string): void;
  /** Returns the function that unsubscribes. */
  subscribe(listener: VolumeListener): () => void;
  /** By name. */
  list(): readonly Volume[];
  /** Counts a container that is being created as a user of these volumes, until the returned function is called. */
  reserve(names: readonly string[], containerId: string): () => void;
  /** Makes the content visible on this host and gives its path. It stays so until `release` of the same container. */
  mount(name: string, containerId: string): Promise<string>;
  /** Takes all volumes from a container that it has mounted; also for ids that nobody knows any more. */
  release(containerId: string): Promise<void>;
  /** Throws `conflict` while a container has it. A volume that is missing is an error only with `mustExist`. */
  remove(name: string, options?: { readonly mustExist?: boolean }): Promise<void>;
  prune(
    options?: VolumePruneOptions,
  ): Promise<{ readonly removed: readonly string[]; readonly bytesReclaimed: number }>;
  /** Bytes that the content takes; -1 for a volume on a device of its own. */
  size(name: string): Promise<number>;
  /** Containers that have the volume, stopped ones too. */
  users(name: string): readonly string[];
}
