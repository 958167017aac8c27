import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  ftruncateSync,
  futimesSync,
  chmodSync,
  lchownSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  openSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { hasErrorCode, hostOwner, KernelError, makeNode, setAttribute, writeFully } from '../../host/index.ts';
import type { IdMap } from '../../host/index.ts';
import { fsPath } from '../tar/entry.ts';
import type { ByteString, TarEntry } from '../tar/entry.ts';
import type { TarSink } from '../tar/reader.ts';
import { opaqueAttribute, writeAttributes } from './attributes.ts';
import { DirectoryCache } from './directory-cache.ts';
import { baseName, cleanPath, joinPath, shown } from './paths.ts';

export interface TreeLimits {
  readonly entriesMax: number;
  /** The maximum total size of the files, in bytes. */
  readonly bytesMax: number;
  readonly allowDevices: boolean;
  readonly allowAbsoluteNames: boolean;
}

/** Names that mark deletions in a layer (OCI layer specification, "Whiteouts"). */
const whiteoutPrefix = '.wh.';
const opaqueMarker = '.wh..wh..opq';

const createNew = constants.O_CREAT | constants.O_EXCL | constants.O_WRONLY | constants.O_NOFOLLOW;

/**
 * Unpacks an archive into a directory. A layer is unpacked into an empty one, and its whiteouts become overlayfs's 0/0
 * devices and opaque directories; other archives are merged with existing files. Preserves owners, modes, times, xattrs,
 * hard links, devices and holes. An invalid archive throws a plain `Error` whose message continues "the archive …", and the
 * caller deletes the directory.
 */
export class TreeWriter implements TarSink {
  readonly #root: ByteString;
  readonly #limits: TreeLimits;
  readonly #asLayer: boolean;
  readonly #idMap: IdMap | undefined;
  readonly #directories: DirectoryCache;
  /** The modification time of each directory. These times are set last, because writing into a directory changes its time. */
  readonly #directoryTimes = new Map<ByteString, number>();
  #descriptor = -1;
  #current: TarEntry | undefined;
  #path: ByteString = '';
  #entries = 0;
  #bytes = 0;

  /** `idMap` maps the archive's owners to host IDs, for a container in a user namespace. */
  constructor(root: ByteString, limits: TreeLimits, asLayer: boolean, idMap?: IdMap) {
    this.#root = root;
    this.#limits = limits;
    this.#asLayer = asLayer;
    this.#idMap = idMap;
    this.#directories = new DirectoryCache(root, !asLayer);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Parent directories that have no entry in the archive. Their owner and mode come from lower layers. */
  get implied(): readonly ByteString[] {
    return [...this.#directories.implied];
  }

  /** Creates a directory and its parents as implied directories, unless they exist. */
  ensureDirectory(path: ByteString): void {
    this.#directories.parent(joinPath(path, 'child'));
  }

  entry(found: TarEntry): void {
    const entry = this.#idMap === undefined ? found : { ...found, ...hostOwner(found, this.#idMap) };
    if (++this.#entries > this.#limits.entriesMax) throw new Error(`has more than ${this.#limits.entriesMax} entries`);
    const name = cleanPath(entry.path, this.#limits.allowAbsoluteNames);
    this.#current = undefined;
    if (this.#asLayer && baseName(name).startsWith(whiteoutPrefix)) {
      this.#whiteout(name);
      return;
    }
    const realPath = name === '' ? '' : joinPath(this.#directories.parent(name), baseName(name));
    if (entry.size > this.#limits.bytesMax) throw new Error(`contains more than ${this.#limits.bytesMax} bytes`);
    this.#path = realPath === '' ? this.#root : `${this.#root}/${realPath}`;
    this.#current = entry;
    this.#create(entry, realPath);
  }

  data(chunk: Buffer, position: number): void {
    this.#bytes += chunk.length;
    if (this.#bytes > this.#limits.bytesMax) throw new Error(`contains more than ${this.#limits.bytesMax} bytes`);
    if (this.#descriptor !== -1) writeFully(this.#descriptor, chunk, position);
  }

  end(): void {
    const entry = this.#current;
    if (entry === undefined || this.#descriptor === -1) return;
    const descriptor = this.#descriptor;
    if (entry.ranges !== undefined) ftruncateSync(descriptor, entry.size);
    fchownSync(descriptor, entry.uid, entry.gid);
    fchmodSync(descriptor, entry.mode);
    writeAttributes(descriptor, entry.attributes);
    futimesSync(descriptor, entry.mtime, entry.mtime);
    this.#descriptor = -1;
    closeSync(descriptor);
  }

  /** Sets the modification times of the directories. Call this after the last entry. */
  finish(): void {
    for (const [path, mtime] of this.#directoryTimes) {
      // Check that the path is still a directory, because a later entry may have replaced it.
      if (lstatSync(fsPath(path), { throwIfNoEntry: false })?.isDirectory()) lutimesSync(fsPath(path), mtime, mtime);
    }
  }

  /** Releases resources after an interrupted extraction. */
  abort(): void {
    if (this.#descriptor !== -1) closeSync(this.#descriptor);
    this.#descriptor = -1;
  }

  #create(entry: TarEntry, realPath: ByteString): void {
    if (entry.type === 'directory') return this.#createDirectory(entry, realPath);
    if (realPath === '') throw new Error('replaces the root with a non-directory');
    if (entry.type === 'file') {
      this.#descriptor = this.#replacing(() => openSync(fsPath(this.#path), createNew, 0o600));
      return;
    }
    if (entry.type === 'hardlink') return this.#createHardLink(entry);
    if (entry.type === 'symlink') this.#replacing(() => symlinkSync(fsPath(entry.linkPath), fsPath(this.#path)));
    else this.#createNode(entry, entry.type);
    lchownSync(fsPath(this.#path), entry.uid, entry.gid);
    if (entry.type !== 'symlink') chmodSync(fsPath(this.#path), entry.mode);
    writeAttributes(this.#path, entry.attributes);
    lutimesSync(fsPath(this.#path), entry.mtime, entry.mtime);
  }

  #createDirectory(entry: TarEntry, realPath: ByteString): void {
    const path = fsPath(this.#path);
    const existing = lstatSync(path, { throwIfNoEntry: false });
    // Copying `bin/` must not replace a symlink such as `bin -> usr/bin`.
    if (!this.#asLayer && existing?.isSymbolicLink() === true && this.#directories.isDirectory(realPath)) return;
    if (existing?.isDirectory() !== true) {
      // A directory that the layer deletes and recreates must hide the lower layer's content.
      const overWhiteout = existing?.isCharacterDevice() === true && existing.rdev === 0;
      if (existing !== undefined) this.#remove();
      mkdirSync(path, 0o700);
      if (overWhiteout && this.#asLayer) this.#makeOpaque(this.#path);
    }
    this.#directories.implied.delete(realPath);
    lchownSync(path, entry.uid, entry.gid);
    chmodSync(path, entry.mode);
    writeAttributes(this.#path, entry.attributes);
    this.#directoryTimes.set(this.#path, entry.mtime);
  }

  #createHardLink(entry: TarEntry): void {
    const name = cleanPath(entry.linkPath, this.#limits.allowAbsoluteNames);
    const target = `${this.#root}/${joinPath(this.#directories.parent(name), baseName(name))}`;
    const stat = lstatSync(fsPath(target), { throwIfNoEntry: false });
    if (stat === undefined || stat.isDirectory()) {
      throw new Error(
        `has a hard link "${shown(entry.path)}" to "${shown(entry.linkPath)}", which is not a file in the archive`,
      );
    }
    if (target !== this.#path) this.#replacing(() => linkSync(fsPath(target), fsPath(this.#path)));
  }

  #createNode(entry: TarEntry, type: 'character' | 'block' | 'fifo'): void {
    if (type !== 'fifo' && !this.#limits.allowDevices) throw new Error(`has a device "${shown(entry.path)}"`);
    const node = { type, mode: 0o600, major: entry.deviceMajor, minor: entry.deviceMinor };
    this.#replacing(() => makeNode(fsPath(this.#path), node));
  }

  /**
   * Runs `create`, and if the path already exists, removes it and tries again. There is no check beforehand, because archives rarely
   * contain a path twice.
   */
  #replacing<T>(create: () => T): T {
    try {
      return create();
    } catch (error) {
      if (!hasErrorCode(error, 'EEXIST') && !(error instanceof KernelError && error.errno === 'EEXIST')) throw error;
      this.#remove();
      return create();
    }
  }

  #remove(): void {
    rmSync(fsPath(this.#path), { recursive: true, force: true });
    this.#directories.forget();
  }

  #whiteout(name: ByteString): void {
    const directory = this.#directories.parent(name);
    const marker = baseName(name);
    if (marker === opaqueMarker) return this.#makeOpaque(directory === '' ? this.#root : `${this.#root}/${directory}`);
    // Ignore other names that start with `.wh..wh.`, which are leftover aufs metadata.
    if (marker.startsWith(whiteoutPrefix + whiteoutPrefix)) return;
    const hidden = marker.slice(whiteoutPrefix.length);
    if (hidden === '' || hidden === '.' || hidden === '..') throw new Error(`has an invalid whiteout "${shown(name)}"`);
    const path = `${this.#root}/${joinPath(directory, hidden)}`;
    const existing = lstatSync(fsPath(path), { throwIfNoEntry: false });
    // Whiteouts apply only to lower layers, not to this layer's own entries.
    if (existing?.isDirectory() === true) this.#makeOpaque(path);
    if (existing === undefined) makeNode(fsPath(path), { type: 'character', mode: 0, major: 0, minor: 0 });
  }

  #makeOpaque(path: ByteString): void {
    setAttribute(fsPath(path), opaqueAttribute, Buffer.from('y'));
  }
}
