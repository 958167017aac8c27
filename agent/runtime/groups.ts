import { readdir, rmdir } from 'node:fs/promises';
import { join } from 'node:path';

export const cgroupRoot = '/sys/fs/cgroup';

/** Removes a control group from every tree. crun forgets those of containers that it could not finish. They are empty by now. */
export async function removeGroups(path: string): Promise<void> {
  const trees = ['', ...(await readdir(cgroupRoot).catch(() => []))];
  await Promise.all(trees.map((tree) => rmdir(join(cgroupRoot, tree, path)).catch(() => undefined)));
}
