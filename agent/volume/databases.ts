import { basename, dirname, join } from 'node:path';
import type { DatabaseKind } from '../../proto/gen/tallship/v1/DatabaseKind.ts';
import { isNetworkFileSystem } from '../../proto/model/data/data-mounts.ts';
import { databaseHeaderBytes, databaseTest, hasDatabaseHeader } from '../../proto/model/data/database-files.ts';
import { KernelError } from '../host/index.ts';
import type { StorageDriver } from './driver.ts';

/** How deep to search for a database. PostgreSQL 18 keeps its files in `18/docker`, two levels down. */
const depthMax = 3;
const directoriesMax = 48;
const entriesMax = 256;
const headersMax = 48;

const likelyName = /\.(?:db3?|sqlite3?|s3db|rdb)$/i;
const sidecarName = /-(?:wal|shm|journal)$/;

interface Sample {
  readonly files: string[];
  /** Directories of which only some entries were read. */
  readonly truncated: Set<string>;
  readonly paths: Set<string>;
}

/**
 * The kind of database at or near the top of a directory, or in a file. The work is bounded, whatever the size of the tree. No symbolic
 * link is followed, so `root` must have none.
 */
export function databaseIn(driver: StorageDriver, root: string): DatabaseKind | undefined {
  const holds = (path: string, test: (held: string) => boolean): boolean =>
    inDirectory(driver, dirname(path), (held) => test(join(held, basename(path)))) === true;
  const hasHeader = (path: string): boolean =>
    holds(path, (held) => hasDatabaseHeader(driver.readStart(held, databaseHeaderBytes)));
  if (driver.contentOf(root) === 'file') return hasHeader(root) ? 'DATABASE_EMBEDDED' : undefined;
  const { files, truncated, paths } = sampleTree(driver, root);
  // Whether a path exists in the tree. It avoids the slow `join` where it can, because it is called several times for each path.
  const has = (path: string): boolean =>
    paths.has(path) ||
    (truncated.size > 0 && truncated.has(dirname(path)) && holds(join(root, path), (held) => driver.exists(held)));
  const isServer = databaseTest({ has: (path) => !sidecarName.test(path) && has(path), isDatabaseFile: () => false });
  if (['', ...paths].some(isServer)) return 'DATABASE_SERVER';
  const rankOf = (path: string): number => (likelyName.test(path) ? 0 : 1 + Number(/\.\w+$/.test(path)));
  const candidates = new Set(files.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, headersMax));
  const isEmbedded = databaseTest({
    has: (path) => paths.has(path),
    isDatabaseFile: (path) => candidates.has(path) && hasHeader(join(root, path)),
  });
  return files.some(isEmbedded) ? 'DATABASE_EMBEDDED' : undefined;
}

/** Lists a bounded part of a tree, breadth first. It skips network file systems, where a system call can hang. */
function sampleTree(driver: StorageDriver, root: string): Sample {
  const remote = new Set(driver.mounts().flatMap(({ mountPoint, type }) => (isRemote(type) ? [mountPoint] : [])));
  const sample: Sample = { files: [], truncated: new Set(), paths: new Set() };
  const queue = [{ directory: '', depth: 0 }];
  for (const { directory, depth } of queue) {
    const entries = inDirectory(driver, join(root, directory), (held) => driver.sample(held, entriesMax)) ?? [];
    if (entries.length === entriesMax) sample.truncated.add(directory || '.');
    for (const { name, isDirectory } of entries) {
      const path = join(directory, name);
      sample.paths.add(path);
      if (!isDirectory) sample.files.push(path);
      else if (depth < depthMax && queue.length < directoriesMax && !remote.has(join(root, path)))
        queue.push({ directory: path, depth: depth + 1 });
    }
  }
  return sample;
}

/** Holds a directory while `read` runs. Undefined if the directory has gone, or if a container has replaced a part of its path with a link. */
function inDirectory<T>(driver: StorageDriver, directory: string, read: (held: string) => T): T | undefined {
  try {
    using held = driver.pin(directory);
    return read(held.path);
  } catch (error) {
    if (error instanceof KernelError) return undefined;
    throw error;
  }
}

function isRemote(type: string): boolean {
  return type === 'autofs' || isNetworkFileSystem(type);
}
