import { isBlank, type TreeEntry, type TreeManifest } from '../../proto/model/images/content.ts';
import { isEqual } from '../../proto/model/index.ts';
import { compareTrees } from './merge.ts';

/** The record of which project files have been written to one writable path. */
export interface SyncState {
  /** The last snapshot that was applied without conflicts. */
  readonly digest: string;
  readonly base: readonly TreeEntry[];
  /** True if the merge base was taken from this same path while containers could write to it, so that the base may include their writes. */
  readonly isLive?: boolean;
  /** True while the path is first being filled, so that filling resumes after a crash. */
  readonly isSeeding?: boolean;
  /** True if the directory is only seeded once, and is then left for containers to fill. Earlier releases did not record this field. */
  readonly isSeedOnly?: boolean;
  /**
   * The inode of a file that is mounted directly from the project. A container cannot replace a mounted file, so only a change that keeps
   * the inode can be a container's.
   */
  readonly inode?: number;
  /** True if a file that is mounted directly from the project was changed in place before its base was recorded. */
  readonly wasWritten?: boolean;
  /** Whether the base has the files that the mount's snapshot would fill an empty path with. Earlier releases did not record this field. */
  readonly isExact?: boolean;
}

/** Whether `base` has exactly the files that the snapshot would fill an empty path with. Directories, owners and modes do not count. */
export function isExact(base: readonly TreeEntry[], snapshot: Pick<TreeManifest, 'entries' | 'leftovers'>): boolean {
  // A merge writes no leftovers, unless the snapshot is a single file.
  const held = new Set(snapshot.leftovers);
  const filled = snapshot.entries.filter(({ path }) => path === '' || !held.has(path));
  const filesOf = (entries: readonly TreeEntry[]): TreeEntry[] =>
    entries.filter(({ type }) => type !== 'directory').map(contentOf);
  return compareTrees(filesOf(base), filesOf(filled)).length === 0;
}

/** The entry without its owner and mode. */
export function contentOf(entry: TreeEntry): TreeEntry {
  return { ...entry, mode: 0, uid: 0, gid: 0 };
}

export function isSeedOnly({ isSeedOnly: recorded, base }: SyncState): boolean {
  return recorded ?? (base[0]?.type === 'directory' && isBlank(base));
}

/**
 * Clears `isLive` if the deployed snapshot lists `leftovers`, the files that containers left behind. Such a snapshot comes from the path
 * that containers used to write to, and all its other changes are the user's edits.
 */
export function stateFor(state: SyncState, leftovers: readonly string[] | undefined): SyncState {
  return leftovers === undefined ? state : { ...state, isLive: false };
}

/**
 * The base for a merge. If the recorded base may include a container's writes, only the entries that match `wanted` are kept, so that the
 * merge changes only files that a deploy has sent.
 */
export function mergeBase({ base, isLive, wasWritten }: SyncState, wanted: readonly TreeEntry[]): readonly TreeEntry[] {
  if (isLive !== true || (base[0]?.type === 'file' && wasWritten !== true)) return base;
  const sent = new Map(wanted.map((entry) => [entry.path, entry]));
  return base.filter((entry) => isConfirmed(entry, sent.get(entry.path)));
}

function isConfirmed(entry: TreeEntry, sent: TreeEntry | undefined): boolean {
  const { mode, uid, gid } = entry;
  return sent !== undefined && isEqual(entry, { ...sent, mode, uid, gid });
}
