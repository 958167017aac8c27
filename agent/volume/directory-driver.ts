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
    const directory = fs.opendirSync(path, { bufferSize: 1 });
    try {
      return directory.readSync() === null ? 'empty' : 'filled';
    } finally {
      directory.closeSync();
    }
  } catch {
    return 'missing';
  }
}
