import { closeSync, openSync, readSync, writevSync } from 'node:fs';
import { open, rename, rm, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Makes new, renamed and removed names in a directory durable. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** Zeros where the file has no bytes. */
export async function readPart(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const buffer = Buffer.alloc(length);
  if (position >= 0) await file.read(buffer, 0, length, position);
  return buffer;
}

/** For the few places that cannot wait. Shorter than `length` where the file ends. */
export function readChunkSync(path: string, start: number, length: number): Buffer {
  const file = openSync(path, 'r');
  try {
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, readSync(file, buffer, 0, length, start));
  } finally {
    closeSync(file);
  }
}

/**
 * Blocks the process during the write. Returns false after a short write, which the caller must repeat.
 */
export function writeAllSync(file: FileHandle, buffers: readonly Uint8Array[], position: number): boolean {
  try {
    return writevSync(file.fd, buffers, position) === sizeOf(buffers);
  } catch (error) {
    if (isNoSpace(error)) return false;
    throw error;
  }
}

function sizeOf(buffers: readonly Uint8Array[]): number {
  return buffers.reduce((sum, buffer) => sum + buffer.length, 0);
}

/** Writes all of `buffers` from `position` on, continuing after short writes. */
export async function writeAll(file: FileHandle, buffers: readonly Uint8Array[], position: number): Promise<void> {
  const { bytesWritten } = await file.writev(buffers, position);
  if (bytesWritten === sizeOf(buffers)) return;
  // Rare: a signal, or a full disk. The next write reports which.
  const rest = Buffer.concat(buffers).subarray(bytesWritten);
  await writeAll(file, [rest], position + bytesWritten);
}

/** Replaces a file so that a crash leaves either the old or the new content. */
export function replaceFile(path: string, content: string | Uint8Array): Promise<void> {
  return replaceFileWith(path, `${path}.new`, (file) => file.writeFile(content));
}

/** The same, with the content that `write` puts into the file `draft`. */
export async function replaceFileWith(
  path: string,
  draft: string,
  write: (file: FileHandle) => Promise<void>,
): Promise<void> {
  try {
    const file = await open(draft, 'w', 0o600);
    try {
      await write(file);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  }
  await syncDirectory(dirname(path));
}

/** The disk is full, or the quota is exceeded. */
export function isNoSpace(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return code === 'ENOSPC' || code === 'EDQUOT';
}
