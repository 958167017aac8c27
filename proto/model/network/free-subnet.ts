import type { AddressPool } from '../../gen/tallship/v1/AddressPool.ts';
import { cidrAt, containsAddress, overlaps, parseCidr, sizeOf, type Address, type Cidr, type Family } from './cidr.ts';

/** The most candidate subnets that one search tries, which bounds the time spent on an exhausted pool. */
const candidatesMax = 100_000;

/** Finds a free subnet in the first pool of the family that has one. Without `prefix`, it has the size of that pool's subnets. */
export function findFreeSubnet(
  pools: readonly AddressPool[],
  occupied: readonly Cidr[],
  family: Family,
  prefix?: number,
): Cidr | undefined {
  for (const { cidr, subnetPrefix } of pools) {
    const pool = parseCidr(cidr);
    const found =
      pool?.family === family ? freeIn(pool, Math.max(prefix ?? subnetPrefix, pool.prefix), occupied) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Finds a free subnet in the pool. The search starts at the highest subnet in use, so that a removed network's addresses are reused as late
 * as possible, and then wraps around to the start of the pool.
 */
function freeIn(pool: Cidr, prefix: number, occupied: readonly Cidr[]): Cidr | undefined {
  const inPool = occupied.filter((other) => overlaps(pool, other));
  const own = inPool.filter((cidr) => cidr.prefix === prefix).map((cidr) => cidr.base);
  const highest = own.reduce((a, b) => (a > b ? a : b), pool.base);
  return search(pool, prefix, highest, inPool) ?? search(pool, prefix, pool.base, inPool);
}

function search(pool: Cidr, prefix: number, from: bigint, inPool: readonly Cidr[]): Cidr | undefined {
  let at: Address = { family: pool.family, value: from };
  for (let tried = 0; tried < candidatesMax && containsAddress(pool, at); tried += 1) {
    const candidate = cidrAt(at, prefix);
    const conflict = inPool.find((other) => overlaps(other, candidate));
    if (conflict === undefined) return candidate;
    const widest = conflict.prefix < prefix ? conflict : candidate;
    at = { family: pool.family, value: widest.base + sizeOf(widest) };
  }
  return undefined;
}
