import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { mount, unmount } from '../../host/index.ts';

/** Makes a directory a disk of its own for the time of the work, and gives what fills it up. */
export async function onSmallDisk<T>(folder: string, size: string, work: (fill: () => void) => Promise<T>): Promise<T> {
  mkdirSync(folder, { recursive: true });
  mount('tmpfs', folder, 'tmpfs', 0, `size=${size}`);
  try {
    return await work(() => fill(join(folder, 'filler')));
  } finally {
    rmSync(join(folder, 'filler'), { force: true });
    unmount(folder, { lazy: true });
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
