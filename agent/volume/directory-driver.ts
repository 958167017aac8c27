import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { measureScript } from '../../proto/model/data/copy-scripts.ts';
import { AppError } from '../../proto/rpc/error.ts';
import {
  exchangePaths,
  mountInfo,
  mountPrivately,
  mountWithoutLinks,
  openWithoutLinks,
  removeMountPoints,
  requestMountFor,
  run,
  runOrThrow,
  runStreaming,
  tryDeleteSubvolume,
  unmount,
  type ByteStreams,
} from '../host/index.ts';
import type { HeldPath, Measurement, StorageDriver } from './driver.ts';
import * as rsync from './rsync.ts';
import * as tar from './tar.ts';

/** statfs(2) types of XFS, Btrfs, ZFS and bcachefs. */
const sharingTypes = new Set([0x5846_5342, 0x9123_683e, 0x2fc1_2fc1, 0xca45_1a4e]);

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
  pin: openWithoutLinks,
  confine,
  releaseAll(directory) {
    if (fs.existsSync(directory)) for (const name of fs.readdirSync(directory)) release(join(directory, name));
  },
  mounts: mountInfo,
  requestMountFor,
  async sizeBytes(path) {
    // Ignore the exit code of du, because files may vanish while it runs.
    const { stdout } = await run('du', ['-s', '--apparent-size', '--block-size=1', path]);
    return Number.parseInt(stdout, 10) || 0;
  },
  measure,
  spaceOf,
  create(directory, mode) {
    // Look first, because `mkdir` waits for a frozen file system even if the directory exists, and would block the event loop.
    if (fs.statSync(directory, { throwIfNoEntry: false })?.isDirectory() === true) return;
    if (fs.mkdirSync(directory, { recursive: true, mode }) !== undefined) fs.chmodSync(directory, mode);
  },
  remove,
  rename: fs.renameSync,
  exchange: exchangePaths,
};

function confine(path: string, directory: string): HeldPath {
  using file = openWithoutLinks(path);
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  // The mount table has paths without links.
  const own = fs.mkdtempSync(`${resolve(directory)}/`);
  const held = { path: join(own, basename(path)), [Symbol.dispose]: (): void => release(own) };
  try {
    mountPrivately(own);
    mountWithoutLinks(file, held.path);
  } catch (error) {
    release(own);
    throw error;
  }
  return held;
}

function release(directory: string): void {
  removeMountPoints(directory);
  unmount(directory, { lazy: true, missingOk: true });
  fs.rmdirSync(directory);
}

async function remove(...paths: string[]): Promise<void> {
  const args = ['-rf', '--one-file-system', ...paths];
  if ((await run('rm', args)).code === 0) return;
  await removeSubvolumes(paths);
  await runOrThrow('rm', args);
}

/** Deletes the btrfs subvolumes in the trees, whose inode is always 256, because rm skips them as other file systems. */
async function removeSubvolumes(paths: readonly string[]): Promise<void> {
  // Names are bytes, hence Latin-1.
  let output = '';
  const write = async (data: Buffer): Promise<void> => void (output += data.toString('latin1'));
  const args = [...paths, '-xdev', '-type', 'd', '-inum', '256', '-print0'];
  await runStreaming('find', args, { write, signal: new AbortController().signal });
  for (const path of output.split('\0').slice(0, -1)) await tryDeleteSubvolume(Buffer.from(path, 'latin1'));
}

async function measure(path: string, { signal }: ByteStreams): Promise<Measurement> {
  let output = '';
  const write = async (data: Buffer): Promise<void> => void (output += data.toString());
  // Errors of find are ignored, because files may vanish meanwhile.
  const { code, stderr } = await runStreaming('sh', ['-c', measureScript, 'sh', path], { write, signal });
  const [type = '', ...numbers] = output.split(' ');
  if (code !== 0 || type === '') throw new AppError('failedPrecondition', `cannot measure ${path}: ${stderr}`);
  const [size, blocks = 0, inodes = 0, files] = numbers.map(Number);
  const isEmpty = type === 'f' ? size === 0 : files === 0;
  return { bytes: blocks * 512, inodes, isEmpty, isSpecial: type !== 'f' && type !== 'd' };
}

function spaceOf(path: string): ReturnType<StorageDriver['spaceOf']> {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return spaceOf(dirname(path));
  const { type, bsize, blocks, bavail, files, ffree } = fs.statfsSync(path);
  return { bsize, blocks, bavail, files, ffree, device: stats.dev, sharesBlocks: sharingTypes.has(type >>> 0) };
}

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
    // Open without following links or blocking, because a container may replace the file with a symbolic link or a FIFO at any time.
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
