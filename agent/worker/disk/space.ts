import type { StatsFs } from 'node:fs';
import type { DiskUsage, Space } from '../../../proto/base/free-space.ts';
import { parseSize } from '../../../proto/base/text/size.ts';

export type { Space };

/**
 * Thresholds as multiples of the minimum free space. Image collection starts early to avoid disk pressure, and pressure ends late so that
 * it does not flap.
 */
export const margins = { pressure: 1, recovery: 1.25, collection: 2 } as const;

/**
 * The default minimum free space is the smaller of a share and an amount. A share alone would call a large disk full with many gigabytes
 * free, and an amount alone would rule out small disks.
 */
const defaultBytes = { share: 0.1, max: 2 * 1024 ** 3 } as const;
const defaultInodes = { share: 0.05, max: 50_000 } as const;

/** Bytes for a setting such as `5g` or `10%`; undefined if it is neither. */
export function parseMinFree(text: string, totalBytes: number): number | undefined {
  const percent = /^(\d+(?:\.\d+)?)%$/.exec(text)?.[1];
  if (percent === undefined) return parseSize(text);
  return Number(percent) <= 50 ? (totalBytes * Number(percent)) / 100 : undefined;
}

/** Returns the free bytes and inodes below which the node is under disk pressure. */
export function minimumOf(space: Space, minFree: string | undefined): DiskUsage {
  const total = space.blocks * space.bsize;
  const bytes = parseMinFree(minFree ?? '', total) ?? Math.min(total * defaultBytes.share, defaultBytes.max);
  // A file system without a fixed number of inodes reports 0 inodes, so its minimum is 0.
  return { bytes, inodes: bytes === 0 ? 0 : Math.min(space.files * defaultInodes.share, defaultInodes.max) };
}

/** Returns `space` or `inodes` if the file system has less of it free than `margin` times the minimum. */
export function shortageOf(space: Space, minFree: string | undefined, margin: number): 'space' | 'inodes' | undefined {
  if (space.bavail * space.bsize < minimumOf(space, minFree).bytes * margin) return 'space';
  return isShortOfInodes(space, minFree, margin) ? 'inodes' : undefined;
}

export function isShortOfInodes(space: Space, minFree: string | undefined, margin: number): boolean {
  return space.ffree < minimumOf(space, minFree).inodes * margin;
}

export interface DiskStats {
  readonly diskBytes: number;
  readonly diskTotalBytes: number;
}

/** Returns the usage of the fullest file system. As in `df`, blocks that are reserved for root count neither as used nor as free. */
export function fullestOf(
  spaces: readonly Pick<StatsFs, 'blocks' | 'bfree' | 'bavail' | 'bsize'>[],
): DiskStats | undefined {
  return spaces
    .map(({ blocks, bfree, bavail, bsize }) => ({
      diskBytes: (blocks - bfree) * bsize,
      diskTotalBytes: (blocks - bfree + bavail) * bsize,
    }))
    .filter(({ diskTotalBytes }) => diskTotalBytes > 0)
    .sort((a, b) => b.diskBytes / b.diskTotalBytes - a.diskBytes / a.diskTotalBytes)[0];
}
