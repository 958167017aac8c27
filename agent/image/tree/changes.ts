import { readlinkSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { fsPath } from '../tar/entry.ts';
import type { ByteString } from '../tar/entry.ts';
import { containerOwner } from '../../host/index.ts';
import type { IdMap } from '../../host/index.ts';
import { HeldTree } from './held-tree.ts';
import { joinPath } from './paths.ts';
import { isOpaque, isWhiteout, lstat, mergedChild, mergedNames, mergedRoot } from './stack.ts';
import type { Merged } from './stack.ts';

/** One difference between a container's files and its image. Changed directories come before what is in them, sorted by name. */
export interface TreeChange {
  /** Below the root, without a leading slash. */
  readonly path: ByteString;
  readonly kind: 'modified' | 'added' | 'deleted';
  /** Content of a file; 0 for everything else. */
  readonly bytes: number;
}

/**
 * `upper`: the directory holds only changes, as overlayfs writes them. `whole`: it is a complete root, to be compared file by file.
 */
export type TreeForm = 'upper' | 'whole';

export interface TreeComparison {
  readonly tree: ByteString;
  readonly form: TreeForm;
  /** Topmost first. */
  readonly lower: readonly ByteString[];
  /** The tree's ID map. The layers have the image's IDs. */
  readonly idMap?: IdMap | undefined;
}

/** Compares a tree with the layers below it. */
export function* treeChanges(job: TreeComparison): Generator<TreeChange> {
  const held = new HeldTree(job.tree);
  try {
    yield* directoryChanges({ ...job, held, complete: job.form === 'whole' }, '', mergedRoot(job.lower));
  } finally {
    held.close();
  }
}

interface Comparison extends TreeComparison {
  readonly held: HeldTree;
  /** Whether names that the tree lacks are deleted, and not just unchanged. */
  readonly complete: boolean;
}

function* directoryChanges(outer: Comparison, directory: ByteString, below: Merged | undefined): Generator<TreeChange> {
  const found = outer.held.names(directory);
  const hostPath = outer.held.directory(directory);
  // A running container may have deleted the directory.
  if (found === undefined || hostPath === undefined) return;
  const names = new Set(found);
  // An opaque directory hides all that lies below it, at any depth.
  const comparison = outer.complete || !isOpaque(hostPath) ? outer : { ...outer, complete: true };
  if (comparison.complete) for (const name of mergedNames(below)) names.add(name);
  for (const name of [...names].toSorted()) {
    yield* entryChanges(comparison, joinPath(directory, name), mergedChild(below, name));
  }
}

function* entryChanges(comparison: Comparison, path: ByteString, below: Merged | undefined): Generator<TreeChange> {
  const hostPath = comparison.held.hostPath(path);
  const stat = hostPath === undefined ? undefined : lstat(hostPath);
  if (stat === undefined || (comparison.form === 'upper' && isWhiteout(stat))) {
    if (below !== undefined) yield { path, kind: 'deleted', bytes: 0 };
    return;
  }
  const bytes = stat.isFile() ? stat.size : 0;
  const inside = stat.isDirectory()
    ? directoryChanges(comparison, path, below?.stat.isDirectory() ? below : undefined)
    : [];
  if (below === undefined) {
    yield { path, kind: 'added', bytes };
    yield* inside;
    return;
  }
  const unchanged = comparison.form === 'whole' && isSame(comparison, path, stat, below);
  const inner = [...inside];
  if (!unchanged || inner.length > 0) yield { path, kind: 'modified', bytes };
  yield* inner;
}

/** As Docker compares trees: without reading contents. */
function isSame({ held, idMap }: Comparison, path: ByteString, stat: Stats, below: Merged): boolean {
  const other = below.stat;
  const { uid, gid } = containerOwner(stat, idMap);
  if (stat.mode !== other.mode || uid !== other.uid || gid !== other.gid || stat.rdev !== other.rdev) return false;
  if (stat.isDirectory()) return true;
  if (stat.isSymbolicLink())
    return (
      readlinkSync(fsPath(held.hostPath(path) ?? ''), 'latin1') ===
      readlinkSync(fsPath(below.hostPaths[0] ?? ''), 'latin1')
    );
  return stat.size === other.size && Math.abs(stat.mtimeMs - other.mtimeMs) < 1;
}
