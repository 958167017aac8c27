import { fstatSync, mkdirSync, readdirSync, rmdirSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mount, mountFlags, unmount } from '../host/index.ts';
import type { Context } from './context.ts';

function directoryOf(context: Context, id: string): string {
  return join(context.paths.bundle(id), 'mounts');
}

/**
 * Shows a file or folder that is held open at a place of the run's own, until `dropMounts`. Who can write to where it lies could put a
 * link there before the container's runtime looks; nobody can here.
 */
export function holdMount(context: Context, id: string, name: string, descriptor: number): string {
  const place = join(directoryOf(context, id), name);
  mkdirSync(directoryOf(context, id), { recursive: true });
  if (fstatSync(descriptor).isDirectory()) mkdirSync(place);
  else writeFileSync(place, '', { flag: 'wx' });
  mount(`/proc/self/fd/${descriptor}`, place, '', mountFlags.bind | mountFlags.recursive);
  return place;
}

/** Each place must be empty before it goes, and is not just deleted: what is shown there is somebody's data. */
export async function dropMounts(context: Context, id: string): Promise<void> {
  const folder = directoryOf(context, id);
  if (statSync(folder, { throwIfNoEntry: false }) === undefined) return;
  for (const name of readdirSync(folder)) {
    const place = join(folder, name);
    unmount(place, { lazy: true, missingOk: true });
    if (statSync(place).isDirectory()) rmdirSync(place);
    else unlinkSync(place);
  }
}
