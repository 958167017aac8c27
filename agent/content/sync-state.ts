import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TreeEntry } from '../../proto/model/content.ts';
import { isEqual } from '../../proto/model/index.ts';

/** What has been delivered to one writable path. */
export interface SyncState {
  /** The last snapshot that was applied without conflicts. */
  readonly digest: string;
  readonly base: readonly TreeEntry[];
  /** Paths that were on the node before a snapshot listed them. A container may have written them. */
  readonly found?: readonly string[];
  /** The base is a snapshot of this very path, so it may include what containers wrote. */
  readonly isLive?: boolean;
  /** Set during the first delivery, so that it resumes after a crash. */
  readonly isSeeding?: boolean;
}

/** The `found` paths of the next state. Call it before merging `wanted` into `root`. */
export function foundPaths(root: string, state: SyncState, wanted: readonly TreeEntry[]): string[] {
  const found = new Set(state.found);
  const known = new Set(state.base.map(({ path }) => path));
  return wanted
    .map(({ path }) => path)
    .filter((path) => path !== '' && (known.has(path) ? found.has(path) : existsSync(join(root, path))));
}

/** The base with which a merge deletes only what a deploy has created, and overwrites only what a deploy has sent. */
export function mergeBase({ base, found, isLive }: SyncState, wanted: readonly TreeEntry[]): TreeEntry[] {
  const kept = new Set(found);
  for (const { path } of wanted) kept.delete(path);
  const entries = base.filter(({ path }) => !kept.has(path));
  if (isLive !== true) return entries;
  const sent = new Map(wanted.map((entry) => [entry.path, entry]));
  return entries.filter((entry) => entry.path === '' || isConfirmed(entry, sent.get(entry.path)));
}

function isConfirmed(entry: TreeEntry, sent: TreeEntry | undefined): boolean {
  const { mode, uid, gid } = entry;
  return entry.type === 'directory' || (sent !== undefined && isEqual(entry, { ...sent, mode, uid, gid }));
}
