import { statfsSync } from 'node:fs';
import { exhaustedResource } from '../../../proto/base/free-space.ts';
import type { BoundPath } from '../storage/node-storage.ts';
import { fullestOf, isShortOfInodes, margins, type Space } from './space.ts';

export interface BindStats {
  readonly bindPath: string;
  readonly bindBytes: number;
  readonly bindTotalBytes: number;
  readonly bindInodesFree?: number;
  readonly otherBinds?: { paths: string[] };
}

type FileSystem = Space & { readonly bfree: number; readonly type: number };

/**
 * Returns the usage of the fullest file system among those of `binds`, in bytes or in inodes. It leaves out the `known` ones, which the node
 * reports anyway.
 */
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
    if (usage === undefined) return [];
    const { diskBytes: usedBytes, diskTotalBytes: totalBytes } = usage;
    const freeInodes = isShortOfInodes(space, undefined, margins.pressure) ? space.ffree : undefined;
    const stats: BindStats = {
      bindPath,
      bindBytes: usedBytes,
      bindTotalBytes: totalBytes,
      ...(freeInodes !== undefined && { bindInodesFree: freeInodes }),
      ...(paths.length > 0 && { otherBinds: { paths } }),
    };
    const share = Math.max(usedBytes / totalBytes, freeInodes === undefined ? 0 : 1 - freeInodes / space.files);
    // A large disk may have the higher share and still take writes.
    return [
      { stats, rank: exhaustedResource({ usedBytes, totalBytes, freeInodes }) === undefined ? share : 1 + share },
    ];
  });
  return usages.toSorted((a, b) => b.rank - a.rank)[0]?.stats;
}
