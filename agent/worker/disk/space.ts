import type { StatsFs } from 'node:fs';
import { parseSize } from '../../../proto/base/size.ts';

export type Space = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail' | 'files' | 'ffree'>;

/** Multiples of the minimum. Collection starts early to avoid pressure, and pressure ends late so that it does not flap. */
export const margins = { pressure: 1, recovery: 1.25, collection: 2 } as const;

/** A share alone would call a large disk full with many gigabytes free, and an amount alone would rule out small disks. */
const defaultBytes = { share: 0.1, max: 2 * 1024 ** 3 } as const;
const defaultInodes = { share: 0.05, max: 50_000 } as const;

/** Bytes for a setting such as `5g` or `10%`; undefined if it is neither. */
export function parseMinFree(text: string, totalBytes: number): number | undefined {
  const percent = /^(\d+(?:\.\d+)?)%$/.exec(text)?.[1];
  if (percent === undefined) return parseSize(text);
  return Number(percent) <= 50 ? (totalBytes * Number(percent)) / 100 : undefined;
}

/** What a file system has less of than `margin` times the minimum. */
export function shortageOf(space: Space, minFree: string | undefined, margin: number): 'space' | 'inodes' | undefined {
  const total = space.blocks * space.bsize;
  const bytesMin = parseMinFree(minFree ?? '', total) ?? Math.min(total * defaultBytes.share, defaultBytes.max);
  if (bytesMin === 0) return undefined;
  if (space.bavail * space.bsize < bytesMin * margin) return 'space';
  // File systems without a fixed number of inodes report none.
  return space.ffree < Math.min(space.files * defaultInodes.share, defaultInodes.max) * margin ? 'inodes' : undefined;
}
