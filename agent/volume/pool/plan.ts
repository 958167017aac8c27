/** Decides the size of a pool's file. All numbers are bytes. */

const mebibyte = 1024 ** 2;
/** mkfs.btrfs refuses much less. */
export const poolBytesMin = 256 * mebibyte;
export const stepBytes = 16 * mebibyte;
/** A burst of writes fills the page cache at once, and growing the pool waits for the disk behind it. */
const headroom = { share: 0.25, min: 3072 * mebibyte, max: 16_384 * mebibyte, hostShare: 0.1 } as const;
const reserve = { share: 0.05, min: 32 * mebibyte, max: 256 * mebibyte } as const;

export interface Capacity {
  readonly total: number;
  readonly free: number;
}

/** What copies may not use of a pool, so that the volumes in it can still be written. */
export function reserveOf({ total }: Capacity): number {
  return clamp(total * reserve.share, reserve);
}

/** How much to add so that the pool has its headroom after `needed` more. `host.free` is what the host can spare. */
export function growthOf(pool: Capacity, host: Capacity, needed: number): number {
  const usual = clamp((pool.total - pool.free + needed) * headroom.share, headroom);
  const wanted = Math.max(Math.min(usual, host.total * headroom.hostShare), poolBytesMin / 2);
  const left = pool.free - needed;
  if (left >= wanted * 0.75) return 0;
  const spare = Math.max(0, Math.floor(host.free / stepBytes) * stepBytes);
  // The file never shrinks, so it does not grow for a copy that cannot fit anyway.
  if (needed > 0 && left + spare < reserveOf(pool)) return 0;
  const growth = Math.max(Math.ceil((wanted - left) / stepBytes) * stepBytes, poolBytesMin - pool.total);
  return pool.total + spare < poolBytesMin ? 0 : Math.min(growth, spare);
}

function clamp(value: number, { min, max }: { readonly min: number; readonly max: number }): number {
  return Math.min(Math.max(value, min), max);
}
