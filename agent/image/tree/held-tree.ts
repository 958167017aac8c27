import { closeSync, lstatSync, readdirSync } from 'node:fs';
import { findInside, openFlags } from '../../host/index.ts';
import { fsPath } from '../tar/entry.ts';
import type { ByteString } from '../tar/entry.ts';
import { baseName, parentOf } from './paths.ts';

/**
 * A tree that a running, possibly hostile container can change while it is read. Files are accessed through their open parent
 * directory, so that a symlink cannot lead to the host's files.
 */
export class HeldTree {
  readonly #root: ByteString;
  #directory: ByteString | undefined;
  #descriptor = -1;

  constructor(root: ByteString) {
    this.#root = root;
  }

  /** A host path for a directory, valid until the next call; undefined if it does not exist. */
  directory(path: ByteString): ByteString | undefined {
    if (this.#directory !== path) this.#enter(path);
    return this.#descriptor === -1 ? undefined : `/proc/self/fd/${this.#descriptor}/.`;
  }

  /** A host path for any entry, valid until the next call. Use it only with calls that do not follow a final symlink. */
  hostPath(path: ByteString): ByteString | undefined {
    const directory = this.directory(parentOf(path));
    return directory === undefined || path === '' ? directory : `${directory}/${baseName(path)}`;
  }

  /** Lists a directory; undefined if it does not exist. */
  names(directory: ByteString): ByteString[] | undefined {
    const hostPath = this.directory(directory);
    try {
      return hostPath === undefined ? undefined : readdirSync(hostPath, 'latin1');
    } catch (error) {
      if (hostPath !== undefined && lstatSync(hostPath).nlink === 0) return undefined;
      throw error;
    }
  }

  close(): void {
    if (this.#descriptor !== -1) closeSync(this.#descriptor);
    this.#descriptor = -1;
    this.#directory = undefined;
  }

  #enter(path: ByteString): void {
    this.close();
    this.#descriptor = findInside(fsPath(this.#root), fsPath(path || '.'), openFlags.path | openFlags.directory) ?? -1;
    this.#directory = path;
  }
}
