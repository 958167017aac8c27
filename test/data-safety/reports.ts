/** Turns what the cluster says about a failover or a restore into entries of the ledgers. */
import type { BackupSource } from '../../proto/gen/tallship/v1/BackupSource.ts';
import type { Failover } from '../../proto/gen/tallship/v1/Failover.ts';
import type { RestoreItem } from '../../proto/model/backups/restore.ts';
import { databases, named, serverOf, volumeNames, writtenWith, type Database, type Named } from './commands.ts';
import type { Ledgers, Rewind } from './ledger.ts';

/** Simulated hosts are named `node1`, `node2` and so on. */
export function hostOf(hostname: string): string {
  return hostname.replace('node', 'h');
}

function databaseIn({ source, anonymous }: BackupSource): Database | undefined {
  if (anonymous !== undefined) return 'queue';
  return source.endsWith('/data') ? 'sqlite' : named.find((database) => volumeNames[database] === source);
}

/** A user reads the report of the named volume, so it must hold for the anonymous one too. */
export function reportFailover(ledgers: Ledgers, database: Named, failover: Failover | undefined): void {
  if (failover === undefined) return;
  const { atMs, from, to, snapshotAtMs, divergedCopyAtMs, divergedVolume } = failover;
  // The ledgers still know the history that a cluster restore has erased, so they expect a diverged copy to be whole up to its own time.
  const timeMs = divergedCopyAtMs ?? snapshotAtMs;
  const lostMs = failover.lostMs - (timeMs - snapshotAtMs);
  const places = { host: hostOf(to), keptOn: hostOf(from) };
  const id = `the failover at ${Math.floor(atMs)}`;
  const rewind = { id, sinceMs: atMs, atMs, to: { timeMs }, lostMs, ...places };
  for (const one of writtenWith(database))
    ledgers[one].rewound({ ...rewind, keptAs: one === database ? divergedVolume : '' });
}

/** An anonymous volume cannot stay behind, so it must go back in time with a named one that is restored to another node. */
export function reportRestore(
  ledgers: Ledgers,
  items: readonly RestoreItem[],
  timesOf: (item: RestoreItem) => Pick<Rewind, 'id' | 'sinceMs' | 'atMs' | 'to'>,
): void {
  for (const database of databases) {
    const own = items.find(({ data }) => databaseIn(data) === database);
    const item = own ?? items.find((one) => databaseIn(one.data) === serverOf(database) && !isInPlace(one));
    if (item === undefined) continue;
    const { hostname, previousHostname, kept } = item;
    const places = { host: hostOf(hostname), keptOn: hostOf(previousHostname || hostname) };
    ledgers[database].rewound({ ...timesOf(item), ...places, keptAs: isInPlace(item) ? kept : '' });
  }
}

function isInPlace({ hostname, previousHostname }: RestoreItem): boolean {
  return previousHostname === '' || previousHostname === hostname;
}
