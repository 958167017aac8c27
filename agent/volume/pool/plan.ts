/** Decides the size of a pool's file. All numbers are bytes. */

const mebibyte = 1024 ** 2;
/** mkfs.btrfs refuses much less. */
export const poolBytesMin = 256 * mebibyte;
export const stepBytes = 16 * mebibyte;
/** A burst of writes fills the page cache at once, and growing the pool waits for the disk behind it. */
const headroom = { share: 0.25, min: 3072 * mebibyte, max: 16_384 * mebibyte, hostShare: 0.1 } as const;
const reserve = { share: 0.05, min: 32 * mebibyte, max: 256 * mebibyte } as const;
/** Into the page cache, with a margin. */
const writeBytesPerMs = 8 * mebibyte;
export const checkPeriodMs = { min: 20, max: 250 } as const;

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
  const wanted = headroomOf(pool.total - pool.free + needed, host);
  const left = pool.free - needed;
  if (left >= wanted * 0.75) return 0;
  const spare = Math.max(0, Math.floor(host.free / stepBytes) * stepBytes);
  // The file never shrinks, so it does not grow for a copy that cannot fit anyway.
  if (needed > 0 && left + spare < reserveOf(pool)) return 0;
  const growth = Math.max(Math.ceil((wanted - left) / stepBytes) * stepBytes, poolBytesMin - pool.total);
  return pool.total + spare < poolBytesMin ? 0 : Math.min(growth, spare);
}

/** Below this, writers have to wait for a growth that is under way. */
export function lowMarkOf(pool: Capacity, host: Capacity): number {
  return headroomOf(pool.total - pool.free, host) / 2;
}

/** Short enough that the fastest writer cannot use up what is free when a growth becomes due. */
export function checkPeriodMsOf(pool: Capacity, host: Capacity): number {
  return clamp(lowMarkOf(pool, host) / writeBytesPerMs, checkPeriodMs);
}

function headroomOf(used: number, host: Capacity): number {
  return Math.max(Math.min(clamp(used * headroom.share, headroom), host.total * headroom.hostShare), poolBytesMin / 2);
}

function clamp(value: number, { min, max }: { readonly min: number; readonly max: number }): number {
  return Math.min(Math.max(value, min), max);
}
