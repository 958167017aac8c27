/** Turns what the cluster says about a failover or a restore into entries of the ledgers. */
import type { Failover } from '../../proto/gen/tallship/v1/Failover.ts';
import type { RestoreItem } from '../../proto/model/restore.ts';
import type { Rewind } from './ledger.ts';

/** Simulated hosts are named `node1`, `node2` and so on. */
export function hostOf(hostname: string): string {
  return hostname.replace('node', 'h');
}

export function rewindOfFailover(failover: Failover): Rewind {
  const { atMs, from, to, snapshotAtMs, lostMs, divergedVolume } = failover;
  const places = { host: hostOf(to), keptOn: hostOf(from), keptAs: divergedVolume };
  const id = `the failover at ${Math.floor(atMs)}`;
  return { id, sinceMs: atMs, atMs, to: { timeMs: snapshotAtMs }, lostMs, ...places };
}

export function rewindOfRestore(
  { hostname, previousHostname, kept }: RestoreItem,
  rest: Pick<Rewind, 'id' | 'sinceMs' | 'atMs' | 'to'>,
): Rewind {
  const keptOn = previousHostname || hostname;
  return { ...rest, host: hostOf(hostname), keptOn: hostOf(keptOn), keptAs: keptOn === hostname ? kept : '' };
}
