import {
  close,
  constants,
  existsSync,
  fsync,
  open,
  openSync,
  readFile,
  readFileSync,
  renameSync,
  rmSync,
  writeFile,
  writeFileSync,
  type WriteFileOptions,
  writeSync,
} from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { Descriptor } from './descriptors.ts';
import { hasErrorCode } from './errors.ts';
import { exchangePaths } from './exchange-paths.ts';
import { KernelError, checked, lastErrno, libc } from './libc.ts';

const mknod: (path: FilePath, mode: number, device: bigint) => number = libc.func(
  'int mknod(const char *path, uint mode, uint64 device)',
);
const lgetxattr: (path: FilePath, name: string, value: Buffer | null, size: number) => number = libc.func(
  'long lgetxattr(const char *path, const char *name, void *value, size_t size)',
);
const lsetxattr: (path: FilePath, name: string, value: Uint8Array, size: number, flags: number) => number = libc.func(
  'int lsetxattr(const char *path, const char *name, const void *value, size_t size, int flags)',
);
const fsetxattr: (file: number, name: string, value: Uint8Array, size: number, flags: number) => number = libc.func(
  'int fsetxattr(int file, const char *name, const void *value, size_t size, int flags)',
);
const llistxattr: (path: FilePath, list: Buffer | null, size: number) => number = libc.func(
  'long llistxattr(const char *path, void *list, size_t size)',
);

// These calls use plain descriptors, which take less CPU time for each file than the `FileHandle` of `node:fs/promises`.
const [openAsync, fsyncAsync, closeAsync] = [promisify(open), promisify(fsync), promisify(close)];
export const readSmallFile: (path: string, encoding: 'utf8') => Promise<string> = promisify(readFile);
export const writeSmallFile: (path: string, data: string | Uint8Array, options: WriteFileOptions) => Promise<void> =
  promisify(writeFile);

const nodeTypes = { character: 0o020000, block: 0o060000, fifo: 0o010000, socket: 0o140000 } as const;

export interface DeviceNode {
  readonly type: keyof typeof nodeTypes;
  /** Permission bits, e.g. `0o660`; the process's umask applies. */
  readonly mode: number;
  readonly major?: number;
  readonly minor?: number;
}

/** A file path. As in `node:fs`, a path that is not valid UTF-8 is given as a buffer. */
export type FilePath = string | Buffer;

const end = Buffer.alloc(1);

/** Appends the terminating NUL to a buffer. */
export function toCString(path: FilePath): FilePath {
  return typeof path === 'string' ? path : Buffer.concat([path, end]);
}

/** Makes a device node, FIFO or socket file. */
export function makeNode(path: FilePath, node: DeviceNode): void {
  const device = deviceNumber(node.major ?? 0, node.minor ?? 0);
  checked(mknod(toCString(path), nodeTypes[node.type] | node.mode, device), `create ${node.type} node ${String(path)}`);
}

/** glibc's `makedev`: 12 + 20 bits of major and 8 + 24 bits of minor, interleaved. */
function deviceNumber(major: number, minor: number): bigint {
  const [high, low] = [BigInt(major), BigInt(minor)];
  return (low & 0xffn) | ((high & 0xfffn) << 8n) | ((low & ~0xffn) << 12n) | ((high & ~0xfffn) << 32n);
}

/** glibc's `major` and `minor` of a file's `rdev`, for numbers that fit 32 bits. */
export function splitDevice(device: number): { readonly major: number; readonly minor: number } {
  return { major: (device >>> 8) & 0xfff, minor: (device & 0xff) | ((device >>> 12) & 0xfff00) };
}

/** Reads an extended attribute without following symlinks. Returns undefined if the attribute is not set or not supported. */
export function getAttribute(path: FilePath, name: string): Buffer | undefined {
  const place = toCString(path);
  return readGrowing(
    (value, size) => lgetxattr(place, name, value, size),
    () => `read attribute ${name} of ${String(path)}`,
  );
}

/**
 * Calls `read` once to get the value's size and again to get the value, and starts over if the value grew in between. Returns undefined if
 * the attribute is missing.
 */
function readGrowing(read: (value: Buffer | null, size: number) => number, action: () => string): Buffer | undefined {
  for (;;) {
    const size = read(null, 0);
    if (size === -1) return missingAttribute(action());
    if (size === 0) return Buffer.alloc(0);
    const value = Buffer.alloc(size);
    const length = read(value, size);
    if (length >= 0) return value.subarray(0, length);
    if (lastErrno() !== rangeErrno) return missingAttribute(action());
  }
}

/** ERANGE, which means that an attribute's value grew between the size query and the read. */
const rangeErrno = 34;

function missingAttribute(action: string): undefined {
  const error = new KernelError(action, lastErrno());
  if (error.errno !== 'ENODATA' && error.errno !== 'ENOTSUP' && error.errno !== 'EOPNOTSUPP') throw error;
}

/** Sets an extended attribute on a descriptor or a path, without following symlinks. */
export function setAttribute(file: FilePath | number, name: string, value: Uint8Array): void {
  const result =
    typeof file === 'number'
      ? fsetxattr(file, name, value, value.length, 0)
      : lsetxattr(toCString(file), name, value, value.length, 0);
  checked(result, `set attribute ${name} of ${String(file)}`);
}

/**
 * Lists the names of a file's extended attributes without following symlinks. The list is empty if the file system does not support them.
 */
export function listAttributes(path: FilePath): string[] {
  const place = toCString(path);
  const list = readGrowing(
    (value, size) => llistxattr(place, value, size),
    () => `list attributes of ${String(path)}`,
  );
  return list === undefined ? [] : list.toString('utf8').split('\0').filter(Boolean);
}

/** Writes all of `data`, continuing after short writes. Without a position, it writes at the file offset. */
export function writeFully(descriptor: number, data: Uint8Array, position?: number): void {
  for (let written = 0; written < data.length;) {
    const at = position === undefined ? null : position + written;
    written += writeSync(descriptor, data, written, data.length - written, at);
  }
}

/** Makes a file's content, or the entries of a directory, survive a power failure. */
export async function fsyncPath(path: string): Promise<void> {
  const descriptor = await openAsync(path, 'r');
  try {
    await fsyncAsync(descriptor);
  } finally {
    await closeAsync(descriptor);
  }
}

/**
 * Unlinks a file synchronously, if it exists. Freeing the blocks can take a second on a busy disk, so the file is kept open during the
 * unlink and then closed on another thread.
 */
export function unlinkNow(path: string): Promise<void> {
  if (!existsSync(path)) return Promise.resolve();
  const descriptor = openSync(path, 'r');
  try {
    rmSync(path);
  } catch (error) {
    close(descriptor);
    throw error;
  }
  return closeAsync(descriptor);
}

/** Writes to a FIFO without waiting for a reader. False if it has none, or does not exist. */
export function writeToFifo(path: string, text: string): boolean {
  try {
    using fifo = new Descriptor(openSync(path, constants.O_WRONLY | constants.O_NONBLOCK));
    return writeSync(fifo.fd, text) > 0;
  } catch {
    return false;
  }
}

/** Reads a text file, and returns undefined on any error. Use it only for files whose loss is harmless. */
export function readTextIfReadable(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

/** Parses JSON, and returns undefined if it is invalid. The result is not checked against the type `T`. */
export function parseJsonIfValid<T = unknown>(text: string | Buffer | undefined): T | undefined {
  try {
    return JSON.parse(String(text));
  } catch {
    return undefined;
  }
}

export function readJsonIfValid<T = unknown>(path: string): T | undefined {
  return parseJsonIfValid<T>(readTextIfReadable(path));
}

/** Like `writeFileAtomic`, but without an fsync: it is atomic if the process is killed, but not in a power failure. */
export function replaceFileSync(path: string, data: string | Uint8Array): void {
  const temporary = `${path}.tmp`;
  try {
    writeFileSync(temporary, data, { mode: 0o600 });
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
}

const writing = new KeyedLock();

/**
 * Replaces a file so that a crash or power failure leaves either the old or the new content. The directory must exist. The default
 * mode is private, because state files may contain secrets.
 */
export function writeFileAtomic(path: string, data: string | Uint8Array, mode = 0o600): Promise<void> {
  return writing.run(path, () => replaceDurably(path, data, mode));
}

/**
 * Like `writeFileAtomic`, for a JSON file that fits in one block and must also change on a full disk. A spare file holds a block for that,
 * which is overwritten in place. That does not help on a file system that copies on write.
 */
export function writeJsonWithSpare(path: string, value: unknown): Promise<void> {
  const [spare, text] = [`${path}.spare`, JSON.stringify(value)];
  return writing.run(path, async () => {
    const spareLength = readTextIfReadable(spare)?.length ?? 0;
    try {
      if (spareLength === 0) writeFileSync(spare, text, { mode: 0o600 });
      await replaceDurably(path, text, 0o600);
    } catch (error) {
      if (!hasErrorCode(error, 'ENOSPC') || spareLength === 0) throw error;
      // Until the last exchange is on disk, a power failure could make the spare the file again.
      await fsyncPath(dirname(path));
      await writeSmallFile(spare, text.padEnd(spareLength), { flag: 'r+', flush: true });
      if (!exchangePaths(spare, path)) throw error;
      await fsyncPath(dirname(path));
    }
  });
}

async function replaceDurably(path: string, data: string | Uint8Array, mode: number): Promise<void> {
  // The temporary file has a fixed name, so that the next write removes what a crash left behind.
  const temporary = `${path}.tmp`;
  try {
    const create = (): Promise<void> => writeSmallFile(temporary, data, { flag: 'wx', mode, flush: true });
    await create().catch((error: unknown) => {
      if (!hasErrorCode(error, 'EEXIST')) throw error;
      return rm(temporary, { force: true }).then(create);
    });
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await fsyncPath(dirname(path));
}
