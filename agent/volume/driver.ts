import type { DiskUsage, Space } from '../../proto/base/free-space.ts';
import type { CopyPass } from '../../proto/model/data/volume-move.ts';
import type { ByteStreams, MountEntry } from '../host/index.ts';

export interface Tree {
  readonly root: string;
  /** A private directory for the driver's file lists. */
  readonly work: string;
  /** Set for a temporary copy that only the copy passes write to, so that it need not be searched for other changes. */
  readonly isPrivate?: boolean;
}

/** The disk space and inodes that a copy of a tree or file needs. */
export interface Measurement extends DiskUsage {
  /** Whether the tree has only directories, or the file has length 0. */
  readonly isEmpty: boolean;
  /** Whether the path itself is a socket, device or pipe. */
  readonly isSpecial: boolean;
}

/** A path that refers to one directory or file until it is disposed, whatever happens to the original path. */
export interface HeldPath extends Disposable {
  readonly path: string;
}

export interface FileSystem extends Space {
  readonly device: number;
  /** Whether copies may share blocks with their originals, so that deleting one may free less than its size, and not at once. */
  readonly sharesBlocks?: boolean;
}

export function isSameFileSystem(a: FileSystem | undefined, b: FileSystem | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  // btrfs, which reports no number of inodes, gives each subvolume a device number of its own.
  return a.device === b.device || (a.files === 0 && b.files === 0 && a.blocks === b.blocks);
}

export { singleFileName } from '../../proto/model/data/copy-scripts.ts';

/** The agent's access to the data of volumes and bind mounts, by host path. */
export interface StorageDriver {
  exists(path: string): boolean;
  /** Tells what is at a path. A path that cannot be read counts as missing. */
  contentOf(path: string): 'missing' | 'file' | 'empty' | 'filled';
  list(directory: string): string[];
  /** Up to `count` entries, in any order; none if the directory cannot be read. */
  sample(directory: string, count: number): { readonly name: string; readonly isDirectory: boolean }[];
  /** Reads the first bytes of a file. The result is empty for anything but a readable regular file. */
  readStart(path: string, bytes: number): Buffer;
  /** Follows symbolic links in the part of the path that exists. */
  resolve(path: string): string;
  /** Holds a path by a descriptor. Throws a `KernelError` if any part of the path is a symbolic link. */
  pin(path: string): HeldPath;
  /** Like `pin`, with a mount in `directory` on which no symbolic link is followed. The held path ends with the same name. */
  confine(path: string, directory: string): HeldPath;
  /** Removes the mounts that `confine` has left in a directory when an agent died. */
  releaseAll(directory: string): void;
  mounts(): readonly Pick<MountEntry, 'mountPoint' | 'type'>[];
  /** Why the path's file system is missing, if the host declares one that is not mounted. */
  requestMountFor?(path: string): string | undefined;
  sizeBytes(path: string): Promise<number>;
  measure(path: string, streams: ByteStreams): Promise<Measurement>;
  /** Returns the size and free space of the file system that has the path, or would have it. Undefined if that is unknown. */
  spaceOf(path: string): FileSystem | undefined;
  /** Returns a digest of the tree that changes when a file is added, removed or written, but not when the tree is renamed. */
  fingerprint(tree: Tree, streams: ByteStreams): Promise<string>;

  /** Creates a directory and its parents, unless it exists. */
  create(directory: string, mode: number): void;
  remove(...paths: string[]): Promise<unknown>;
  rename(from: string, to: string): void;
  /** Swaps two existing paths atomically. Returns false if their file system cannot. */
  exchange(first: string, second: string): boolean;

  /** Copies a directory or a single file out as a tar stream. */
  exportArchive(path: string, streams: ByteStreams): Promise<void>;
  /** Unpacks a tar stream, and resolves once all of it is on disk. The result is `file` if the archive was exported from a single file. */
  importArchive(directory: string, streams: Required<Omit<ByteStreams, 'write'>>): Promise<'file' | 'directory'>;

  /** Throws unless this host can copy trees. One pass pipes `scan` into `invalidate`, and then `send` into `receive`. */
  requireCopy(): Promise<void>;
  /** Writes the names of the files that changed since the previous scan. */
  scan(tree: Tree, pass: CopyPass, streams: ByteStreams): Promise<void>;
  invalidate(tree: Tree, streams: ByteStreams): Promise<void>;
  send(tree: Tree, streams: ByteStreams): Promise<void>;
  receive(tree: Tree, pass: CopyPass, streams: ByteStreams): Promise<void>;
  /** Throws if the tree has changed since the last scan. */
  requireUnchanged(tree: Tree, streams: ByteStreams): Promise<void>;
}

/** Renames a path. Returns false if the two paths are on different mounts. */
export function tryRename(driver: StorageDriver, from: string, to: string): boolean {
  try {
    driver.rename(from, to);
    return true;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EXDEV') return false;
    throw error;
  }
}
