import { randomUUID } from 'node:crypto';
import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fsync,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  watch,
  writeFileSync,
  type FSWatcher,
  type Stats,
} from 'node:fs';
import { copyFile, open } from 'node:fs/promises';
import { promisify } from 'node:util';
import type { ContentBlob, TreeEntry } from '../../proto/model/images/content.ts';
import { digestOfStream, hasErrorCode } from '../host/index.ts';
import { isDatabaseFile, smallFileBytes } from './disk.ts';

export interface WriteOptions {
  readonly blobPath: (digest: string) => string;
  /** Skips the fsync of each file. Set this for a scratch tree, which is discarded after a crash. */
  readonly isScratch?: boolean;
}

const { COPYFILE_FICLONE, O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK } = constants;

/**
 * A handle to an entry of a directory that a container may be changing at the same time. The parent is held by descriptor and no symlink is
 * followed, so nothing is ever read or written outside the tree.
 */
export class EntryHandle implements Disposable {
  /** The entry's `lstat` result from when the handle was opened, or undefined if the entry did not exist. */
  readonly stats: Stats | undefined;
  readonly #parent: number;
  readonly #path: string;

  private constructor(parent: number, name: string) {
    this.#parent = parent;
    this.#path = pathAt(parent, name);
    this.stats = lstatSync(this.#path, { throwIfNoEntry: false });
  }

  /**
   * Opens `path` below `anchor`, a directory that no container can change. The result is `blocked` if a parent of `path` is not a
   * directory.
   */
  static open(anchor: string, path: string, createParents: boolean): EntryHandle | 'missing' | 'blocked' {
    const names = path.split('/');
    let parent: number | undefined;
    try {
      parent = openSync(anchor, O_DIRECTORY);
      for (const name of names.slice(0, -1)) {
        const next = pathAt(parent, name);
        if (createParents && lstatSync(next, { throwIfNoEntry: false }) === undefined) mkdirSync(next, 0o755);
        const child = openSync(next, O_DIRECTORY | O_NOFOLLOW);
        closeSync(parent);
        parent = child;
      }
      return new EntryHandle(parent, names.at(-1) ?? '');
    } catch (error) {
      if (parent !== undefined) closeSync(parent);
      if (hasErrorCode(error, 'ENOENT')) return 'missing';
      if (hasErrorCode(error, 'ENOTDIR', 'ELOOP')) return 'blocked';
      throw error;
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.#parent);
  }

  /** Whether the file on disk has the type and content of `entry`. Mode and owner are not compared. */
  async matches(entry: TreeEntry | undefined): Promise<boolean> {
    const { stats } = this;
    if (entry === undefined || stats === undefined) return entry === undefined && stats === undefined;
    if (entry.type === 'directory') return stats.isDirectory();
    if (entry.type === 'symlink') return stats.isSymbolicLink() && readlinkSync(this.#path) === entry.target;
    if (!stats.isFile() || stats.size !== entry.size) return false;
    await using file = await open(this.#path, O_NOFOLLOW | O_NONBLOCK);
    return (await digestOfStream(file.createReadStream({ end: entry.size }))) === entry.digest;
  }

  /** The names in a directory. */
  list(): string[] {
    return this.#opened((path) => readdirSync(path));
  }

  /** Watches a file, or a directory and the entries directly in it. `name` is empty for an event of the entry itself. */
  watch(listener: (name: string, isRenamed: boolean) => void): FSWatcher {
    // libuv names such an event after the last part of the watched path, which here is the number of a descriptor. An entry in the directory
    // may have that name too.
    return this.#opened((path) =>
      watch(path, { persistent: false }, (type, name) => {
        if (name === null || /^\d+$/.test(name)) listener('', type === 'rename');
        if (name !== null && this.stats?.isDirectory() === true) listener(name, type === 'rename');
      }),
    );
  }

  #opened<T>(use: (path: string) => T): T {
    const descriptor = openSync(this.#path, O_NOFOLLOW | O_NONBLOCK);
    try {
      return use(`/proc/self/fd/${descriptor}`);
    } finally {
      closeSync(descriptor);
    }
  }

  isDatabaseFile(): boolean {
    return this.stats?.isFile() === true && isDatabaseFile(this.#path);
  }

  /** Deletes the entry. Returns false if it has changed since the handle was opened, or is a directory that is not empty. */
  remove(): boolean {
    if (this.stats === undefined) return true;
    if (!this.#isUnchanged()) return false;
    try {
      if (this.stats.isDirectory()) rmdirSync(this.#path);
      else unlinkSync(this.#path);
      return true;
    } catch (error) {
      if (hasErrorCode(error, 'ENOTEMPTY', 'EBUSY')) return false;
      throw error;
    }
  }

  /** Writes `entry` in place of the current entry, atomically if it is a file. Returns false in the same cases as `remove`. */
  async replace(entry: TreeEntry, options: WriteOptions): Promise<boolean> {
    if (entry.type === 'file') return this.#replaceFile(entry, options);
    if (!this.remove()) return false;
    if (entry.type === 'directory') mkdirSync(this.#path, 0o700);
    else symlinkSync(entry.target, this.#path);
    await this.setAttributes(entry);
    return true;
  }

  async setAttributes({ type, uid, gid, mode }: TreeEntry): Promise<void> {
    lchownSync(this.#path, uid, gid);
    if (type === 'symlink') return;
    await using file = await open(this.#path, O_NOFOLLOW | O_NONBLOCK);
    await file.chmod(mode);
  }

  async #replaceFile(
    { uid, gid, mode, digest, size }: TreeEntry & ContentBlob,
    { blobPath, isScratch }: WriteOptions,
  ): Promise<boolean> {
    const temporary = pathAt(this.#parent, `.tallship-${randomUUID()}`);
    const file = openSync(temporary, 'wx', 0o600);
    try {
      if (size <= smallFileBytes) writeFileSync(file, readFileSync(blobPath(digest)));
      else await copyFile(blobPath(digest), `/proc/self/fd/${file}`, COPYFILE_FICLONE);
      fchownSync(file, uid, gid);
      fchmodSync(file, mode);
      // Sync before the rename, because a file truncated by a power failure would look like a container's write and never be repaired.
      if (isScratch !== true) await promisify(fsync)(file);
      if (!(this.stats?.isDirectory() === true ? this.remove() : this.#isUnchanged())) return false;
      renameSync(temporary, this.#path);
      return true;
    } finally {
      closeSync(file);
      rmSync(temporary, { force: true });
    }
  }

  #isUnchanged(): boolean {
    const now = lstatSync(this.#path, { throwIfNoEntry: false });
    return (['ino', 'size', 'ctimeMs'] as const).every((field) => now?.[field] === this.stats?.[field]);
  }
}

function pathAt(directory: number, name: string): string {
  return `/proc/self/fd/${directory}/${name}`;
}
