import { chmodSync, closeSync, lstatSync, mkdirSync, readlinkSync } from 'node:fs';
import { findInside, openFlags } from '../../host/index.ts';
import { fsPath } from '../tar/entry.ts';
import type { ByteString } from '../tar/entry.ts';
import { baseName, joinPath, parentOf, shown } from './paths.ts';

const linksMax = 40;

/**
 * Finds the folder in which an entry goes, without ever following a link of the archive out of the root: each component is
 * looked at, and links are resolved as a process inside the container would see them.
 */
export class DirectoryCache {
  readonly #root: ByteString;
  readonly #isWhole: boolean;
  /** Archive's name of a folder -> its real place below the root. */
  readonly #known = new Map<ByteString, ByteString>([['', '']]);
  /** Folders that were needed but that the archive did not (yet) describe; the root is always needed. */
  readonly implied = new Set<ByteString>(['']);

  /** `isWhole`: the root is a container's with all its layers. Links are then as a process there has them, and what they lead to is made. */
  constructor(root: ByteString, isWhole: boolean) {
    this.#root = root;
    this.#isWhole = isWhole;
  }

  /** The real place, below the root, of a clean path's parent. Makes missing folders. */
  parent(path: ByteString): ByteString {
    return this.#find(parentOf(path), 0);
  }

  /** Whether a clean path is a folder, or a link to one inside the root. */
  isDirectory(path: ByteString): boolean {
    const descriptor = findInside(fsPath(this.#root), fsPath(path || '.'), openFlags.path | openFlags.directory);
    if (descriptor !== undefined) closeSync(descriptor);
    return descriptor !== undefined;
  }

  /** Call it when something that may have been a folder was replaced. */
  forget(): void {
    this.#known.clear();
    this.#known.set('', '');
  }

  #find(folder: ByteString, links: number): ByteString {
    const known = this.#known.get(folder);
    if (known !== undefined) return known;
    const place = joinPath(this.#find(parentOf(folder), links), baseName(folder));
    const real = this.#enter(place, links);
    this.#known.set(folder, real);
    return real;
  }

  #enter(place: ByteString, links: number): ByteString {
    const path = fsPath(`${this.#root}/${place}`);
    const stat = lstatSync(path, { throwIfNoEntry: false });
    if (stat === undefined) {
      mkdirSync(path);
      chmodSync(path, 0o755);
      this.implied.add(place);
      return place;
    }
    if (stat.isDirectory()) return place;
    if (!stat.isSymbolicLink()) throw new Error(`has "${shown(place)}" both as a file and as a directory`);
    if (links >= linksMax) throw new Error(`has a symlink loop at "${shown(place)}"`);
    return this.#follow(place, readlinkSync(path, 'latin1'), links + 1);
  }

  /** In a layer only into folders that are there: a link to a place that the archive lacks is an attempt to write elsewhere. */
  #follow(place: ByteString, target: ByteString, links: number): ByteString {
    const refusal = (): Error => new Error(`writes through the link "${shown(place)}" that escapes the root`);
    const parts = target.startsWith('/') ? [] : parentOf(place).split('/').filter(Boolean);
    for (const part of target.split('/')) {
      if (part === '' || part === '.') continue;
      if (part === '..') {
        if (parts.pop() === undefined && !this.#isWhole) throw refusal();
        continue;
      }
      parts.push(part);
      const path = parts.join('/');
      const isThere = lstatSync(fsPath(`${this.#root}/${path}`), { throwIfNoEntry: false }) !== undefined;
      if (!isThere && !this.#isWhole) throw refusal();
      parts.splice(0, parts.length, ...this.#enter(path, links).split('/').filter(Boolean));
    }
    return parts.join('/');
  }
}
