import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { AppError } from '../../proto/rpc/error.ts';
import { toCall } from './files.ts';
import type { FilePath } from './files.ts';
import { KernelError, lastErrno, libc } from './libc.ts';

const openat2: (number: number, directory: number, path: FilePath, how: BigUint64Array, size: number) => number =
  libc.func('long syscall(long number, int directory, const char *path, void *how, size_t size)');

/** The same on every architecture that Node runs on. */
const openat2Number = 437;
const insideRoot = 0x10;
const noMagicLinks = 0x02;

const closeOnExec = 0o2000000;

/** Flags of open(2) that matter here; `path` gives a handle that only names the file. */
export const openFlags = {
  path: 0o10000000,
  directory: constants.O_DIRECTORY,
  noFollow: constants.O_NOFOLLOW,
} as const;

/**
 * Opens a path as a process would that has `root` as its root: no link and no `..` leads out of it, also while a hostile
 * container moves things about. Gives the descriptor, for the caller to close. Throws a `KernelError`.
 */
export function openInside(root: FilePath, path: FilePath, flags = 0, mode = 0): number {
  const directory = openSync(root, 'r');
  try {
    const how = BigUint64Array.from([BigInt(flags | closeOnExec), BigInt(mode), BigInt(insideRoot | noMagicLinks)]);
    for (;;) {
      const descriptor = openat2(openat2Number, directory, toCall(path), how, how.byteLength);
      if (descriptor >= 0) return descriptor;
      const error = new KernelError(`open ${String(path)} in ${String(root)}`, lastErrno());
      // A rename elsewhere can disturb the look-up: the kernel then asks to try again.
      if (error.errno !== 'EAGAIN') throw error;
    }
  } finally {
    closeSync(directory);
  }
}

/** As `openInside`; undefined when nothing is there, or no root. */
export function findInside(root: FilePath, path: FilePath, flags = 0): number | undefined {
  try {
    return openInside(root, path, flags);
  } catch (error) {
    const isRoots = error instanceof Error && 'code' in error && error.code === 'ENOENT';
    if (isRoots || (error instanceof KernelError && ['ENOENT', 'ENOTDIR', 'ELOOP'].includes(error.errno)))
      return undefined;
    throw error;
  }
}

const textBytesMax = 4 << 20;

/** The text of a small file inside a root; undefined when there is none. What only looks like one must not hold us up or fill us. */
export function readInside(root: string, path: string): string | undefined {
  const descriptor = findInside(root, path, openFlags.path);
  if (descriptor === undefined) return undefined;
  try {
    return readText(descriptor, path);
  } finally {
    closeSync(descriptor);
  }
}

/** A pipe or a device may wait forever, or never end: the handle only names it, so that it can be looked at first. */
function readText(handle: number, path: string): string | undefined {
  const stats = fstatSync(handle);
  if (!stats.isFile()) return undefined;
  if (stats.size > textBytesMax)
    throw new AppError('invalid', `${path} in the container is too large: ${stats.size} bytes`);
  const descriptor = openSync(`/proc/self/fd/${handle}`, 'r');
  try {
    const text = Buffer.alloc(stats.size);
    return text.toString('utf8', 0, readSync(descriptor, text));
  } finally {
    closeSync(descriptor);
  }
}
