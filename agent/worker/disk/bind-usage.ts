import { statfsSync } from 'node:fs';
import { exhaustedResource } from '../../../proto/base/free-space.ts';
import { bindStatsOf, type BindStats } from '../../../proto/model/legacy/bind-disks.ts';
import type { BoundPath } from '../storage/node-storage.ts';
import { fullestOf, isShortOfInodes, margins, type Space } from './space.ts';

/** Limits the size of a node's report. */
const disksMax = 16;

type FileSystem = Space & { readonly bfree: number; readonly type: number };

/**
 * Returns the usage of the file systems of `binds`, the fullest in bytes or in inodes first. It leaves out the `known` ones, which the node
 * reports anyway.
 */
export function bindUsage(
  binds: readonly BoundPath[],
  known: readonly FileSystem[],
  read: (path: string) => FileSystem = statfsSync,
): BindStats | undefined {
  const usages = [...Map.groupBy(binds, ({ mountPoint }) => mountPoint)].flatMap(([mountPoint, own]) => {
    const paths = [...new Set(own.map(({ path }) => path))].toSorted();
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
    const disk = { paths, usedBytes, totalBytes, ...(freeInodes !== undefined && { freeInodes }) };
    const share = Math.max(usedBytes / totalBytes, freeInodes === undefined ? 0 : 1 - freeInodes / space.files);
    // A large disk may have the higher share and still take writes.
    return [{ disk, rank: exhaustedResource(disk) === undefined ? share : 1 + share }];
  });
  const fullestFirst = usages.toSorted((a, b) => b.rank - a.rank).map(({ disk }) => disk);
  return bindStatsOf(fullestFirst.slice(0, disksMax));
}
