import { statfsSync } from 'node:fs';
import type { BoundPath } from '../storage/node-storage.ts';
import { fullestOf, type Space } from './space.ts';

export interface BindStats {
  readonly bindPath: string;
  readonly bindBytes: number;
  readonly bindTotalBytes: number;
  readonly otherBinds?: { paths: string[] };
}

type FileSystem = Pick<Space, 'blocks' | 'bsize' | 'bavail'> & { readonly bfree: number; readonly type: number };

/** Returns the usage of the fullest file system among those of `binds`. It leaves out the `known` ones, which the node reports anyway. */
export function bindUsage(
  binds: readonly BoundPath[],
  known: readonly FileSystem[],
  read: (path: string) => FileSystem = statfsSync,
): BindStats | undefined {
  const usages = [...Map.groupBy(binds, ({ mountPoint }) => mountPoint)].flatMap(([mountPoint, own]) => {
    const [bindPath = '', ...paths] = new Set(own.map(({ path }) => path).toSorted());
    const space = read(mountPoint);
    // Allow for writes between the two measurements of one file system, and tell two disks of the same size apart by their free space.
    const isKnown = known.some(
      ({ type, blocks, bavail }) =>
        type === space.type && blocks === space.blocks && Math.abs(bavail - space.bavail) <= blocks / 20,
    );
    const usage = isKnown ? undefined : fullestOf([space]);
    const others = paths.length > 0 && { otherBinds: { paths } };
    return usage ? [{ bindPath, bindBytes: usage.diskBytes, bindTotalBytes: usage.diskTotalBytes, ...others }] : [];
  });
  return usages.toSorted((a, b) => b.bindBytes / b.bindTotalBytes - a.bindBytes / a.bindTotalBytes)[0];
}
