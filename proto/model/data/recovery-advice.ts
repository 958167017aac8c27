/** Which standby copies and backups can replace lost data. `manager/health/remedies/lost-data.ts` chooses among them. */
import { command } from '../../base/text/command-line.ts';
import type { BackupRun } from '../../gen/tallship/v1/BackupRun.ts';
import type { Replication } from '../../gen/tallship/v1/Replication.ts';
import type { Volume } from '../../gen/tallship/v1/Volume.ts';
import { dumpFor, isRestorable, isSaved } from '../backups/backups.ts';

/** Ends a message about lost data that is stored, and so cannot name the ways to recover it. */
export const seeWaysOut = `see ${command('volume', 'ls', '--cluster')}`;

/** Advice to save a diverged volume before deleting it, because it may hold the only copy of the last writes before a failover. */
export function divergedAdvice(name: string, hostname: string): string {
  const save = command('--node', hostname, 'volume', 'backup', '-o', `${name}.tar.gz`, name);
  const remove = command('--node', hostname, 'volume', 'rm', '--leftover', name);
  return `it may have the only copy of the last writes, so save it with ${save} before you delete it with ${remove}`;
}

/**
 * The writes that the promotion of a diverged copy may lose. `from` is the hostname of the old owner. The copy is a snapshot of another
 * owner's volume, which may have been written since `copyTime`.
 */
export function describeDivergedLoss(from: string, copyTime: string): string {
  return `any of the writes on ${from}, because the two copies diverged at an unknown time, and those on other nodes after ${copyTime}`;
}

/** The standby copies that `volume promote` accepts, as far as the record tells. */
export function promotableStandbys(replication: Replication | undefined): Replication['standbys'] {
  if (replication === undefined || replication.promoteError !== undefined) return [];
  return replication.standbys.filter(({ snapshot, obstacle }) => snapshot !== undefined && obstacle === '');
}

/** When each backup from which the data can be restored was captured. */
export function backupTimesOf(source: string, runs: readonly BackupRun[]): number[] {
  return runs.filter(isRestorable).flatMap(({ items }) => {
    const own = items.filter(({ sources }) => sources.some((data) => data.source === source));
    // Skip a backup in which any copy of this volume or directory failed, even if another node's copy of the same name was saved. A restore
    // skips such a backup too.
    const isPartial = own.some(
      (item) => item.kind === 'BACKUP_DATA' && item.error !== '' && dumpFor(item, items) === undefined,
    );
    return isPartial ? [] : (own.find(isSaved)?.capturedAtMs ?? []);
  });
}

/** Whether replicas on several nodes have their own copies of the volume. A restore would then roll back the healthy ones too. */
export function hasReplicaCopies(volume: Pick<Volume, 'claims'> | undefined): boolean {
  return new Set(volume?.claims.flatMap(({ nodeId }) => nodeId || [])).size > 1;
}
