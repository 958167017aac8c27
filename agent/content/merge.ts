import type { Stats } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import { isWithin, type TreeEntry } from '../../proto/model/content.ts';
import { isEqual } from '../../proto/model/index.ts';
import { fileBatchMax } from './disk.ts';
import { EntryHandle, type WriteOptions } from './entry-handle.ts';

/** The root of a tree: `path` below `anchor`, a directory that no container can change. */
export interface TreeLocation {
  readonly anchor: string;
  readonly path: string;
}

export interface MergeRequest extends TreeLocation {
  /** What earlier merges delivered. */
  readonly base: readonly TreeEntry[];
  readonly wanted: readonly TreeEntry[];
  /** Absent for a dry run. */
  readonly write?: WriteOptions;
}

export interface MergeResult {
  /** The base for the next merge. Conflicting paths keep their old entry. */
  readonly base: readonly TreeEntry[];
  readonly conflicts: readonly string[];
}

/**
 * A three-way merge by whole files: applies the changes from `base` to `wanted`, except where the file on disk has changed too.
 * Repeating an interrupted merge completes it.
 */
export async function mergeTree(request: MergeRequest): Promise<MergeResult> {
  const base = new Map(request.base.map((entry) => [entry.path, entry]));
  const wanted = new Map(request.wanted.map((entry) => [entry.path, entry]));
  const conflicts: string[] = [];
  // A dry run leaves in place the files that new directories replace, and must not take them for obstacles.
  const replaced: string[] = [];
  const merge = async (path: string): Promise<void> => {
    const entry = wanted.get(path);
    if (request.write === undefined && replaced.some((parent) => isWithin(path, parent))) return;
    if (entry?.type === 'directory' && (base.get(path) ?? entry).type !== 'directory') replaced.push(path);
    if (!(await mergeEntry(request, path, base.get(path), entry))) conflicts.push(path);
    else if (entry === undefined) base.delete(path);
    else base.set(path, entry);
  };
  const removed = [...base.keys()].filter((path) => !wanted.has(path));
  for (const path of removed.toSorted().toReversed()) await merge(path).then(yieldToEvents);
  const changed = request.wanted.filter((entry) => !isEqual(entry, base.get(entry.path)));
  for (const { path, type } of changed) if (type !== 'file') await merge(path);
  const files = changed.filter(({ type }) => type === 'file');
  while (files.length > 0) {
    // The file system commits the fsyncs of a batch together.
    await Promise.all(files.splice(-fileBatchMax).map(({ path }) => merge(path)));
    await yieldToEvents();
  }
  return { base: [...base.values()], conflicts: conflicts.toSorted() };
}

/** False for a conflict. */
async function mergeEntry(
  { anchor, path: root, write }: MergeRequest,
  path: string,
  base: TreeEntry | undefined,
  wanted: TreeEntry | undefined,
): Promise<boolean> {
  const opened = EntryHandle.open(anchor, join(root, path), write !== undefined && wanted !== undefined);
  if (typeof opened === 'string') return opened === 'missing' || wanted === undefined;
  using handle = opened;
  const isCurrent = await handle.matches(wanted);
  if (!isCurrent && handle.stats !== undefined && !(await handle.matches(base))) return hasSameContent(base, wanted);
  if (write === undefined) return true;
  // A directory stays for as long as it holds files of a container.
  if (wanted === undefined) return handle.remove() || base?.type === 'directory';
  const entry = mergeAttributes(base, wanted, handle.stats);
  if (!isCurrent) return hasSameContent(base, wanted) || (await handle.replace(entry, write));
  if (base !== undefined || isUnclaimed(handle.stats)) await handle.setAttributes(entry);
  return true;
}

function hasSameContent(base: TreeEntry | undefined, wanted: TreeEntry | undefined): boolean {
  return base?.type === 'file' && wanted?.type === 'file' && base.digest === wanted.digest;
}

/** Whether a directory looks as it does when it was only created as a mount source or as the parent of one. */
function isUnclaimed(stats: Stats | undefined): boolean {
  return stats?.isDirectory() === true && stats.uid === 0 && stats.gid === 0 && (stats.mode & 0o7777) === 0o755;
}

/** Keeps a mode or owner that a container set, as entrypoints do with `chown -R`. */
function mergeAttributes(base: TreeEntry | undefined, wanted: TreeEntry, stats: Stats | undefined): TreeEntry {
  if (stats === undefined || base?.type !== wanted.type) return wanted;
  const current = { mode: stats.mode & 0o7777, uid: stats.uid, gid: stats.gid };
  const pick = (field: keyof typeof current): number => (current[field] === base[field] ? wanted : current)[field];
  return { ...wanted, mode: pick('mode'), uid: pick('uid'), gid: pick('gid') };
}
