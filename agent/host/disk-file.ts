import { renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { AppError } from '../../proto/rpc/error.ts';
import { runOrThrow } from './run.ts';

/** A file system needs room for itself. */
const sizeBytesMin = 1 << 20;

/**
 * Makes a file with an empty file system of that size: mounted, it is a directory with a limit, whatever the file system around it can
 * do. It takes only as much of the disk as is in it. The file gets its name last; one that is there stays as it is.
 */
export async function makeDiskFile(path: string, sizeBytes: number): Promise<void> {
  if (sizeBytes < sizeBytesMin)
    throw new AppError('invalid', `a limit of ${sizeBytes} bytes is too small: the minimum is ${sizeBytesMin}`);
  const fresh = `${path}.new`;
  rmSync(fresh, { force: true });
  writeFileSync(fresh, '', { mode: 0o600 });
  truncateSync(fresh, sizeBytes);
  // No share is kept for root: whoever has the directory may fill it.
  await runOrThrow('mkfs.ext4', ['-q', '-F', '-m', '0', fresh]);
  // Whoever uses the directory expects an empty one; a later repair makes it again if it needs it.
  await runOrThrow('debugfs', ['-w', '-R', 'rmdir lost+found', fresh]);
  renameSync(fresh, path);
}

/** For mount(8): what is deleted inside is given back to the disk outside. */
export const diskFileOptions = ['loop', 'discard'] as const;
