import type { FSWatcher } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import type { TreeEntry } from '../../proto/model/images/content.ts';
import { EntryHandle } from './entry-handle.ts';
import type { TreeLocation } from './merge.ts';

export interface TreeWatchOptions extends TreeLocation {
  /** The entries that deploys have put there. */
  readonly base: readonly TreeEntry[];
  /** Called when there is something to `check`. */
  readonly onEvent: () => void;
}

/**
 * The kernel queues 16,384 inotify events for the whole process, and libuv does not tell when it has dropped some. It reads the queue in
 * one turn of the event loop, so a turn with this many events may have lost some, of any tree.
 */
const eventsPerTurnMax = 8192;
let eventsInTurn = 0;
const watches = new Set<TreeWatch>();

/**
 * Tells whether a tree still has exactly the files of its merge base. Owners, modes and times do not count, nor do added directories
 * without files, such as mount points. After the first check, only the paths that inotify has named are examined.
 */
export class TreeWatch implements Disposable {
  readonly #options: TreeWatchOptions;
  readonly #base: ReadonlyMap<string, TreeEntry>;
  readonly #children: ReadonlyMap<string, readonly string[]>;
  readonly #watchers = new Map<string, { readonly inode: number; readonly watcher: FSWatcher }>();
  /** The inode and ctime with which each file last matched, so that it is not read again. */
  readonly #matched = new Map<string, string>();
  readonly #pending = new Set<string>();
  #needsWalk = true;

  constructor(options: TreeWatchOptions) {
    this.#options = options;
    this.#base = new Map(options.base.map((entry) => [entry.path, entry]));
    const paths = [...this.#base.keys()].filter((path) => path !== '');
    this.#children = Map.groupBy(paths, (path) => path.slice(0, Math.max(0, path.lastIndexOf('/'))));
    watches.add(this);
  }

  [Symbol.dispose](): void {
    watches.delete(this);
    for (const { watcher } of this.#watchers.values()) watcher.close();
    this.#watchers.clear();
  }

  /** Makes the next check examine every entry, because inotify may have missed a write, as it does one through `mmap`. */
  distrust(): void {
    this.#needsWalk = true;
    this.#options.onEvent();
  }

  /** Whether the tree is unchanged. Throws if it cannot be read or watched. */
  async check(): Promise<boolean> {
    const isWalk = this.#needsWalk;
    const paths = isWalk ? [''] : [...this.#pending];
    this.#needsWalk = false;
    this.#pending.clear();
    for (const path of paths) if (!(await this.#matches(path, isWalk))) return false;
    return true;
  }

  async #matches(path: string, isWalk: boolean): Promise<boolean> {
    await yieldToEvents();
    const children = await this.#examine(path, isWalk);
    if (children === undefined) return false;
    for (const child of children) if (!(await this.#matches(child, isWalk))) return false;
    return true;
  }

  /** Returns the paths below the entry that are yet to be examined, or undefined if the entry differs from the base. */
  async #examine(path: string, isWalk: boolean): Promise<string[] | undefined> {
    const entry = this.#base.get(path);
    const opened = EntryHandle.open(this.#options.anchor, join(this.#options.path, path), false);
    using handle = typeof opened === 'string' ? undefined : opened;
    const stats = handle?.stats;
    if (handle === undefined || stats === undefined) {
      this.#unwatch(path);
      return entry === undefined ? [] : undefined;
    }
    if (stats.isDirectory() !== ((entry?.type ?? 'directory') === 'directory')) return undefined;
    // Watch the entry before reading it, so that no write falls between the two.
    const isNew = (stats.isDirectory() || path === '') && this.#watch(path, handle, stats.ino, isWalk);
    if (stats.isDirectory()) {
      const names = isNew ? handle.list() : undefined;
      return names ? [...new Set([...(this.#children.get(path) ?? []), ...names.map((name) => join(path, name))])] : [];
    }
    const version = `${stats.ino} ${stats.ctimeMs}`;
    // A file that an event has named is read in any case, because its ctime may not have advanced since the last check.
    if (!(isWalk && this.#matched.get(path) === version) && !(await handle.matches(entry))) return undefined;
    this.#matched.set(path, version);
    return [];
  }

  /** Returns false if the entry is watched already. */
  #watch(path: string, handle: EntryHandle, inode: number, isRenewed: boolean): boolean {
    if (!isRenewed && this.#watchers.get(path)?.inode === inode) return false;
    const watcher = handle.watch((name, isRenamed) => this.#note(name === '' ? path : join(path, name), isRenamed));
    this.#unwatch(path);
    this.#watchers.set(path, { inode, watcher: watcher.on('error', () => this.distrust()) });
    if (!watches.has(this)) this.#unwatch(path);
    return true;
  }

  #unwatch(path: string): void {
    this.#watchers.get(path)?.watcher.close();
    this.#watchers.delete(path);
  }

  #note(path: string, isRenamed: boolean): void {
    if (eventsInTurn === 0) setImmediate(() => (eventsInTurn = 0));
    eventsInTurn += 1;
    if (eventsInTurn === eventsPerTurnMax) for (const watch of watches) watch.distrust();
    // A directory that is deleted and created again may get the same inode number, but its watch has ended.
    const watched = isRenamed ? this.#watchers.get(path) : undefined;
    if (watched !== undefined) this.#watchers.set(path, { ...watched, inode: -1 });
    this.#pending.add(path);
    this.#options.onEvent();
  }
}
