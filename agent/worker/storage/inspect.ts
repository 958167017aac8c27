import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import { boundDirectoryOf } from '../../../proto/model/data/bound-directory.ts';
import { ancestorsOf, isDisposable, isNetworkFileSystem } from '../../../proto/model/index.ts';
import type { StorageDriver, Volume } from '../../volume/index.ts';
import type { TrackedPath } from './state.ts';

/** The types of file system that can fill up, and that report their free space without waiting for a server or a FUSE daemon. */
const diskType = /^(ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|vfat|exfat|ntfs3|tmpfs)$/;

/** Classifies host paths and volumes. It avoids touching network file systems, where a system call can hang. */
export class StorageInspector {
  readonly #driver: StorageDriver;
  /** The mount point of each path that is known to be on a network file system, by path. */
  readonly #onNetwork = new Map<string, string>();
  #types: ReadonlyMap<string, string> | undefined;

  constructor(driver: StorageDriver) {
    this.#driver = driver;
  }

  /** Reads the mount table again when it is next needed. */
  invalidate(): void {
    this.#types = undefined;
  }

  mountPointOf(path: string): string {
    const known = this.#onNetwork.get(path) ?? this.#nearestMountPoint(path);
    const mountPoint = this.#isNetwork(path, known) ? known : this.#nearestMountPoint(this.#driver.resolve(path));
    if (this.#isNetwork(path, mountPoint)) this.#onNetwork.set(path, mountPoint);
    return mountPoint;
  }

  isLocal(path: string): boolean {
    return !this.#isNetwork(path, this.mountPointOf(path));
  }

  /** The mount point of the path's file system, if its free space can be measured at once. */
  diskOf(path: string): string | undefined {
    const mountPoint = this.mountPointOf(path);
    return diskType.test(this.#typeAt(mountPoint) ?? '') ? mountPoint : undefined;
  }

  isMounted(mountPoint: string): boolean {
    return mountPoint === '/' || this.#typeAt(mountPoint) !== undefined;
  }

  /** Whether the path is on a tmpfs or in /tmp, so that a reboot clears it and nobody expects the data back. */
  isVolatile(path: string): boolean {
    return this.#typeAt(this.mountPointOf(path)) === 'tmpfs' || path.startsWith('/tmp/');
  }

  /** Whether the path is a file or a directory with entries. lost+found does not count, so that a newly formatted disk is empty. */
  isFilled(path: string): boolean {
    if (this.#driver.contentOf(path) === 'file') return true;
    return this.#driver.sample(path, 2).some(({ name }) => name !== 'lost+found');
  }

  /** Classifies a host path. `tracked` is undefined for a path that no task has used on this node. */
  pathState(path: string, tracked: TrackedPath | undefined): StorageState {
    const mountPoint = this.mountPointOf(path);
    if (this.#isNetwork(path, mountPoint)) return 'STORAGE_SHARED';
    if (this.#driver.requestMountFor?.(path) !== undefined) return 'STORAGE_UNMOUNTED';
    const content = this.#driver.contentOf(path);
    if (content === 'file') return tracked?.isProjectData === true ? 'STORAGE_USED' : 'STORAGE_SHARED';
    if (tracked === undefined) {
      if (content === 'missing') return 'STORAGE_ABSENT';
      return content === 'empty' ? 'STORAGE_EMPTY' : 'STORAGE_FOUND';
    }
    // If the path's recorded file system is not mounted, any files below the mount point are not the data.
    if (!this.isMounted(tracked.mountPoint)) return 'STORAGE_UNMOUNTED';
    if (content !== 'missing') return 'STORAGE_USED';
    return this.isVolatile(path) ? 'STORAGE_REMOVED' : 'STORAGE_ABSENT';
  }

  /**
   * Returns the state of a volume that ties no task to this node, because its data is disposable or on a network file system. Undefined for
   * any other volume.
   */
  unpinnedState({ labels, options: { type = '', device = '' } }: Volume): StorageState | undefined {
    if (isDisposable(labels) || type === 'tmpfs') return 'STORAGE_DISPOSABLE';
    return isNetworkFileSystem(type) || (device.startsWith('/') && !this.isLocal(device))
      ? 'STORAGE_SHARED'
      : undefined;
  }

  volumeState(volume: Volume, isUsed: () => boolean): StorageState {
    const { path, options } = volume;
    const unpinned = this.unpinnedState(volume);
    if (unpinned !== undefined) return unpinned;
    const bound = boundDirectoryOf(volume);
    if (bound !== undefined && this.#driver.requestMountFor?.(bound) !== undefined) return 'STORAGE_UNMOUNTED';
    if (!this.#driver.exists(path)) return 'STORAGE_ABSENT';
    // Assume that a volume with driver options has data, because its content is visible only while it is mounted.
    const hasData = Object.keys(options).length > 0 || isUsed() || this.#driver.contentOf(path) === 'filled';
    return hasData ? 'STORAGE_USED' : 'STORAGE_EMPTY';
  }

  #isNetwork(path: string, mountPoint: string): boolean {
    const type = this.#typeAt(mountPoint) ?? '';
    return isNetworkFileSystem(type) || (type === 'autofs' && this.#onNetwork.get(path) === mountPoint);
  }

  #nearestMountPoint(path: string): string {
    return [path, ...ancestorsOf(path)].find((candidate) => this.#typeAt(candidate) !== undefined) ?? '/';
  }

  #typeAt(mountPoint: string): string | undefined {
    this.#types ??= new Map(this.#driver.mounts().map((mount) => [mount.mountPoint, mount.type]));
    return this.#types.get(mountPoint);
  }
}
