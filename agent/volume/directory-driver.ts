import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { exchangePaths, mountInfo, run, runOrThrow } from '../host/index.ts';
import { isMounted } from './device.ts';
import type { StorageDriver } from './driver.ts';
import * as rsync from './rsync.ts';
import * as tar from './tar.ts';

/** Keeps data in plain directories. Walking a tree is left to child processes, so that it does not block the agent. */
export const directoryDriver: StorageDriver = {
  ...rsync,
  ...tar,
  exists: fs.existsSync,
  contentOf,
  list: fs.readdirSync,
  sample,
  readStart,
  resolve,
  mounts: mountInfo,
  async sizeBytes(path) {
    // The exit code is ignored, because files may vanish meanwhile.
    const { stdout } = await run('du', ['-s', '--apparent-size', '--block-size=1', path]);
    return Number.parseInt(stdout, 10) || 0;
  },
  create(directory, mode) {
    if (fs.mkdirSync(directory, { recursive: true, mode }) !== undefined) fs.chmodSync(directory, mode);
  },
  remove: (...paths) => runOrThrow('rm', ['-rf', '--one-file-system', ...paths]),
  rename: fs.renameSync,
  swap(staged, path) {
    if (!isMounted(path)) return (contentOf(path) === 'filled' ? exchangePaths : fs.renameSync)(staged, path);
    const { uid, gid, mode } = fs.statSync(staged);
    for (const name of fs.readdirSync(staged)) fs.renameSync(join(staged, name), join(path, name));
    fs.chownSync(path, uid, gid);
    fs.chmodSync(path, mode);
  },
};

function resolve(path: string): string {
  try {
    return fs.realpathSync.native(path);
  } catch {
    return dirname(path) === path ? path : join(resolve(dirname(path)), basename(path));
  }
}

function contentOf(path: string): ReturnType<StorageDriver['contentOf']> {
  try {
    if (!fs.statSync(path).isDirectory()) return 'file';
    return readEntries(path, 1).length === 0 ? 'empty' : 'filled';
  } catch {
    return 'missing';
  }
}

function sample(path: string, count: number): ReturnType<StorageDriver['sample']> {
  try {
    return readEntries(path, count).map((entry) => ({ name: entry.name, isDirectory: entry.isDirectory() }));
  } catch {
    return [];
  }
}

function readEntries(path: string, count: number): fs.Dirent[] {
  const directory = fs.opendirSync(path, { bufferSize: count });
  try {
    const entries: fs.Dirent[] = [];
    for (let entry; entries.length < count && (entry = directory.readSync()) !== null;) entries.push(entry);
    return entries;
  } finally {
    directory.closeSync();
  }
}

function readStart(path: string, bytes: number): Buffer {
  const start = Buffer.alloc(bytes);
  try {
    if (!fs.lstatSync(path).isFile()) return Buffer.alloc(0);
    // A container may replace the file with a link or a FIFO at any time.
    const file = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
    try {
      return start.subarray(0, fs.readSync(file, start, 0, bytes, 0));
    } finally {
      fs.closeSync(file);
    }
  } catch {
    return Buffer.alloc(0);
  }
}
