import { closeSync, lstatSync, readdirSync } from 'node:fs';
import { findInside, openFlags } from '../../host/index.ts';
import { fsPath } from '../tar/entry.ts';
import type { ByteString } from '../tar/entry.ts';
import { baseName, parentOf } from './paths.ts';

/**
 * A tree that others may change while it is read: that of a container, which may run and be hostile. Files are named through their
 * directory, held open, so that a link put on the way there never leads to the host's files.
 */
export class HeldTree {
  readonly #root: ByteString;
  #folder: ByteString | undefined;
  #descriptor = -1;

  constructor(root: ByteString) {
    this.#root = root;
  }

  /** A name for a directory below the root, good until the next call; undefined when it is gone. */
  folder(path: ByteString): ByteString | undefined {
    if (this.#folder !== path) this.#enter(path);
    return this.#descriptor === -1 ? undefined : `/proc/self/fd/${this.#descriptor}/.`;
  }

  /** A name for anything below the root, good until the next call, for calls that do not follow a last link. */
  place(path: ByteString): ByteString | undefined {
    const folder = this.folder(parentOf(path));
    return folder === undefined || path === '' ? folder : `${folder}/${baseName(path)}`;
  }

  /** What is in a directory; undefined when it is gone. */
  names(folder: ByteString): ByteString[] | undefined {
    const place = this.folder(folder);
    try {
      return place === undefined ? undefined : readdirSync(place, 'latin1');
    } catch (error) {
      if (place !== undefined && lstatSync(place).nlink === 0) return undefined;
      throw error;
    }
  }

  close(): void {
    if (this.#descriptor !== -1) closeSync(this.#descriptor);
    this.#descriptor = -1;
    this.#folder = undefined;
  }

  #enter(path: ByteString): void {
    this.close();
    this.#descriptor = findInside(fsPath(this.#root), fsPath(path || '.'), openFlags.path | openFlags.directory) ?? -1;
    this.#folder = path;
  }
}
