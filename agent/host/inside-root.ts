import { constants, fstatSync, openSync, readlinkSync, readSync } from 'node:fs';
import { AppError } from '../../proto/rpc/error.ts';
import { Descriptor } from './descriptors.ts';
import { hasErrorCode } from './errors.ts';
import { toCString } from './files.ts';
import type { FilePath } from './files.ts';
import { closeOnExec, KernelError, lastErrno, libc } from './libc.ts';

const openat2: (number: number, directory: number, path: FilePath, how: BigUint64Array, size: number) => number =
  libc.func('long syscall(long number, int directory, const char *path, void *how, size_t size)');

/** The system call number of openat2(2), which is the same on every architecture that Node runs on. */
const openat2Number = 437;
const insideRoot = 0x10;
const noMagicLinks = 0x02;
const noSymlinks = 0x04;

/** Flags of open(2). `path` is O_PATH. */
export const openFlags = {
  path: 0o10000000,
  directory: constants.O_DIRECTORY,
  noFollow: constants.O_NOFOLLOW,
} as const;

/**
 * Opens a path as if chrooted to `root`. Symlinks and `..` cannot escape, even while a hostile container renames files. The caller
 * closes the descriptor. Throws a `KernelError`.
 */
export function openInside(root: FilePath, path: FilePath, flags = 0): number {
  return openResolving(root, path, flags, insideRoot | noMagicLinks);
}

/** Opens an absolute path with O_PATH. Throws a `KernelError`, with ELOOP if any part of the path is a symlink. */
export function openWithoutLinks(path: string): Descriptor {
  return new Descriptor(openResolving('/', path, openFlags.path, noSymlinks));
}

function openResolving(root: FilePath, path: FilePath, flags: number, resolve: number): number {
  using directory = new Descriptor(openSync(root, 'r'));
  const how = BigUint64Array.from([BigInt(flags | closeOnExec), 0n, BigInt(resolve)]);
  for (;;) {
    const descriptor = openat2(openat2Number, directory.fd, toCString(path), how, how.byteLength);
    if (descriptor >= 0) return descriptor;
    const error = new KernelError(`open ${String(path)} in ${String(root)}`, lastErrno());
    // Retry on EAGAIN, which the kernel returns when a concurrent rename may have affected the lookup.
    if (error.errno !== 'EAGAIN') throw error;
  }
}

/** The host path to which `openInside` resolves a path. */
export function realPathInside(root: FilePath, path: FilePath): string {
  using file = new Descriptor(openInside(root, path, openFlags.path));
  return readlinkSync(file.path);
}

/** Like `openInside`; undefined if the path or the root does not exist. */
export function findInside(root: FilePath, path: FilePath, flags = 0): number | undefined {
  try {
    return openInside(root, path, flags);
  } catch (error) {
    const isMissing = error instanceof KernelError && ['ENOENT', 'ENOTDIR', 'ELOOP'].includes(error.errno);
    if (isMissing || hasErrorCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

const textBytesMax = 4 << 20;

/** The text of a small regular file inside a root; undefined if there is none. */
export function readInside(root: string, path: string): string | undefined {
  // Open with O_PATH to check the file type first, because opening a FIFO or reading a device could block forever.
  const descriptor = findInside(root, path, openFlags.path);
  if (descriptor === undefined) return undefined;
  using handle = new Descriptor(descriptor);
  const stats = fstatSync(handle.fd);
  if (!stats.isFile()) return undefined;
  if (stats.size > textBytesMax)
    throw new AppError('invalid', `${path} in the container is too large: ${stats.size} bytes`);
  using file = new Descriptor(openSync(handle.path, 'r'));
  const text = Buffer.alloc(stats.size);
  return text.toString('utf8', 0, readSync(file.fd, text));
}
