import type { StatsFs } from 'node:fs';

export type Space = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail' | 'files' | 'ffree'>;

export interface DiskUsage {
  readonly bytes: number;
  readonly inodes: number;
}

export const noUsage: DiskUsage = { bytes: 0, inodes: 0 };

export function sumOfUsage(all: readonly DiskUsage[]): DiskUsage {
  return all.reduce((sum, { bytes, inodes }) => ({ bytes: sum.bytes + bytes, inodes: sum.inodes + inodes }), noUsage);
}

/** What a file system would report after `freed` was deleted from it. */
export function withFreed({ bsize, blocks, bavail, files, ffree }: Space, freed: DiskUsage): Space {
  return { bsize, blocks, files, bavail: Math.min(blocks, bavail + freed.bytes / bsize), ffree: ffree + freed.inodes };
}

const reservedBytes = { share: 0.05, max: 256 * 1024 ** 2 } as const;
const reservedInodes = { share: 0.05, max: 5000 } as const;

/**
 * Why a file system cannot take `needed` and still leave a reserve to its other users; undefined if it can.
 * The reserve is at least `floor`.
 */
export function lackOfSpace(space: Space, needed: DiskUsage, floor = noUsage): string | undefined {
  // Skip the check if the file system reports no size. The inode check below is likewise skipped if it reports no number of inodes.
  if (space.blocks === 0) return undefined;
  const free = space.bavail * space.bsize;
  const bytes = Math.max(floor.bytes, Math.min(space.blocks * space.bsize * reservedBytes.share, reservedBytes.max));
  if (free - needed.bytes < bytes) return describe(needed.bytes, free, bytes, mebibytes);
  const inodes = Math.max(floor.inodes, Math.min(space.files * reservedInodes.share, reservedInodes.max));
  if (space.files === 0 || space.ffree - needed.inodes >= inodes) return undefined;
  return describe(needed.inodes, space.ffree, inodes, (count) => `${Math.ceil(count)} inodes`);
}

function describe(needed: number, free: number, reserve: number, format: (amount: number) => string): string {
  return `${needed > 0 ? `${format(needed)} needed, ` : ''}${format(free)} free, ${format(reserve)} must stay free`;
}

function mebibytes(bytes: number): string {
  return `${(bytes / 1024 ** 2).toFixed(1)} MiB`;
}

/** What a node reports of a file system that tasks write to. */
export interface Fullness {
  readonly usedBytes: number;
  /** It is 0 if the size is unknown. */
  readonly totalBytes: number;
  /** Set if the file system is short of inodes. */
  readonly freeInodes?: number | undefined;
}

/** Writes fail before the last byte is used, because a program deletes the temporary file that it could not finish. */
const full = { freeShare: 0.01, freeBytes: 64 * 1024 ** 2, freeInodes: 100 } as const;

/** The resource that a file system has run out of, so that writes to it fail. */
export function exhaustedResource({ usedBytes, totalBytes, freeInodes }: Fullness): keyof DiskUsage | undefined {
  if (freeInodes !== undefined && freeInodes < full.freeInodes) return 'inodes';
  const freeBytes = Math.max(0, totalBytes - usedBytes);
  return freeBytes < Math.min(full.freeBytes, full.freeShare * totalBytes) ? 'bytes' : undefined;
}
