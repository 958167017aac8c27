import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { mount, unmount } from '../../host/index.ts';

/** Mounts a small file system on a directory while `work` runs, and passes it a function that fills the disk. */
export async function onSmallDisk<T>(
  directory: string,
  size: string,
  work: (fill: () => void) => Promise<T>,
): Promise<T> {
  mkdirSync(directory, { recursive: true });
  mount('tmpfs', directory, 'tmpfs', 0, `size=${size}`);
  try {
    return await work(() => fill(join(directory, 'filler')));
  } finally {
    rmSync(join(directory, 'filler'), { force: true });
    unmount(directory, { lazy: true });
  }
}

function fill(path: string): void {
  const file = openSync(path, 'w');
  const block = Buffer.alloc(4096);
  try {
    for (;;) writeSync(file, block);
  } catch {
    // Now it is full.
  } finally {
    closeSync(file);
  }
}
