/** Reports the standby copies that a restore sets aside, because they may have writes that their owner has lost. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { Restore, RestoreItem, RestoreStatus } from '../../../proto/model/backups/restore.ts';
import { divergedAdvice, promotableStandbys } from '../../../proto/model/data/recovery-advice.ts';
import { describeSource } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { reportsGone } from '../../volumes/inventory/node-inventory.ts';
import { holderOf, recordsOf } from '../../volumes/kept/index.ts';
import { standbysToKeep } from '../../volumes/replication/state.ts';

/** The plan's warning, if the restore would set aside a standby copy that is newer than the data it restores. */
export function warnOfNewerStandbys(
  { data: { source }, anonymous }: RestoreItem,
  { backupId, backupAtMs }: RestoreStatus,
  view: View,
): string[] {
  const record = view.get('REPLICATION', source);
  if (record === undefined) return [];
  const newer = standbysToKeep(record, view).filter(({ snapshot }) => (snapshot?.takenAtMs ?? 0) > backupAtMs);
  if (newer.length === 0) return [];
  const usable = promotableStandbys(record).find((one) => newer.includes(one));
  const advice = usable ? `; use it instead with ${command('volume', 'promote', source, usable.hostname)}` : '';
  const restored = backupId === '' ? 'the previous data' : 'the backup';
  const hosts = newer.map(({ hostname }) => hostname).join(', ');
  return [
    `a standby copy of ${describeSource(source, anonymous)} is newer than ${restored}, and will be set aside on ${hosts}${advice}`,
  ];
}

/** A sentence for each volume in which a node keeps, or has yet to keep, a standby copy that the restore has set aside. */
export function describeKeptStandbys({ id, status: { items } }: Restore, view: View): string[] {
  const sentences = items.flatMap(({ data: { source }, anonymous }) => {
    const copy = `its standby copy of ${describeSource(source, anonymous)}`;
    const pending = (view.get('REPLICATION', source)?.cleanups ?? [])
      .filter(({ action, operation }) => action === 'CLEANUP_KEEP_SNAPSHOT' && operation?.id === id)
      .map(({ hostname, keepAs }) => `${hostname} will keep ${copy} as volume ${keepAs}`);
    const present = recordsOf(view, source)
      .filter(({ form, operation }) => form === 'KEPT_SET_ASIDE' && operation.id === id)
      .filter(({ location }) => items.every(({ kept }) => kept !== location))
      .filter((record) => {
        const nodeId = holderOf(view, record);
        // A report from before the record may not list the volume yet.
        const isReported = (view.get('NODE_STORAGE', nodeId)?.version ?? 0) > record.version;
        return view.get('NODE', nodeId) !== undefined && !(isReported && reportsGone(view, nodeId, record.location));
      })
      .map(
        ({ hostname, location }) =>
          `${hostname} keeps ${copy} as volume ${location}; ${divergedAdvice(location, hostname)}`,
      );
    return [...pending, ...present];
  });
  return [...new Set(sentences)];
}
