import type { CopyPass } from '../../proto/model/volume-move.ts';
import type { ByteStreams, MountEntry } from '../host/index.ts';

export interface Tree {
  readonly root: string;
  /** A private directory for the driver's file lists. */
  readonly work: string;
}

/** A single file travels under this name in a directory of its own. */
export const singleFileName = 'file';

/** The agent's access to the data of volumes and bind mounts, by host path. */
export interface StorageDriver {
  exists(path: string): boolean;
  /** A path that cannot be read counts as missing. */
  contentOf(path: string): 'missing' | 'file' | 'empty' | 'filled';
  list(directory: string): string[];
  /** Up to `count` entries, in any order; none if the directory cannot be read. */
  sample(directory: string, count: number): { readonly name: string; readonly isDirectory: boolean }[];
  /** Empty for anything but a readable regular file. */
  readStart(path: string, bytes: number): Buffer;
  /** Follows symbolic links in the part of the path that exists. */
  resolve(path: string): string;
  mounts(): readonly Pick<MountEntry, 'mountPoint' | 'type'>[];
  sizeBytes(path: string): Promise<number>;
  /** Changes when a file is added, removed or written, but not when the tree is renamed. */
  fingerprint(tree: Tree, streams: ByteStreams): Promise<string>;

  /** Creates a directory and its parents, unless it exists. */
  create(directory: string, mode: number): void;
  remove(...paths: string[]): Promise<unknown>;
  rename(from: string, to: string): void;
  /** Puts a staged directory in the place of `path`, atomically unless that is a mount point. */
  swap(staged: string, path: string): void;

  /** Copies out as a tar stream. */
  exportArchive(directory: string, streams: ByteStreams): Promise<void>;
  /** Resolves once the whole archive is on disk. */
  importArchive(directory: string, streams: Required<Omit<ByteStreams, 'write'>>): Promise<void>;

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
