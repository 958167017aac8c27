import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import { ancestorsOf, isDisposable, isNetworkFileSystem } from '../../../proto/model/index.ts';
import type { StorageDriver, Volume } from '../../volume/index.ts';
import type { TrackedPath } from './state.ts';

/** Classifies host paths and volumes. It avoids touching network file systems, where a system call can hang. */
export class StorageInspector {
  readonly #driver: StorageDriver;
  /** Paths that lead onto a network file system, and its mount point. */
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

  /** `tracked` is undefined for a path that no task has used here. */
  pathState(path: string, tracked: TrackedPath | undefined): StorageState {
    const mountPoint = this.mountPointOf(path);
    if (this.#isNetwork(path, mountPoint)) return 'STORAGE_SHARED';
    const content = this.#driver.contentOf(path);
    if (content === 'file') return tracked?.isProjectData === true ? 'STORAGE_USED' : 'STORAGE_SHARED';
    if (content === 'filled') return tracked === undefined ? 'STORAGE_FOUND' : 'STORAGE_USED';
    if (tracked === undefined) return content === 'empty' ? 'STORAGE_EMPTY' : 'STORAGE_ABSENT';
    if (tracked.mountPoint !== '/' && this.#typeAt(tracked.mountPoint) === undefined) return 'STORAGE_UNMOUNTED';
    if (content === 'empty') return 'STORAGE_USED';
    // A reboot clears these, and nobody expects the data back.
    const isVolatile = this.#typeAt(mountPoint) === 'tmpfs' || path.startsWith('/tmp/');
    return isVolatile ? 'STORAGE_REMOVED' : 'STORAGE_ABSENT';
  }

  volumeState({ path, labels, options }: Volume, isUsed: () => boolean): StorageState {
    const { type = '', device = '' } = options;
    if (isDisposable(labels) || type === 'tmpfs') return 'STORAGE_DISPOSABLE';
    if (isNetworkFileSystem(type)) return 'STORAGE_SHARED';
    if (device.startsWith('/') && this.#isNetwork(device, this.mountPointOf(device))) return 'STORAGE_SHARED';
    if (!this.#driver.exists(path)) return 'STORAGE_ABSENT';
    // A volume with options shows its content only while it is mounted.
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
