import type { DiskUsage } from '../../../../proto/base/free-space.ts';
import type { Tree } from '../../../../agent/volume/index.ts';
import { run } from './host.ts';

/** What a capture's local copy uses besides the storage driver. */

export async function copyLocally(original: string, { root }: Tree): Promise<boolean> {
  await run('rsync', [original, root]);
  return true;
}

export async function measureChanges(): Promise<DiskUsage> {
  return { bytes: 0, inodes: 0 };
}
