/** The ways back to the data that a revision is known to read: its checkpoint, or else a backup from before the next release. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { backupConfigId, isDamaged, newestFirst, type BackupRun } from '../../../proto/model/backups/backups.ts';
import { backupTimesOf } from '../../../proto/model/data/recovery-advice.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { earlierFailureWarnings, unreadableDatabases } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { timeText } from '../check.ts';
import type { Advice } from './advice.ts';

export function olderWayBack(view: View, target: Revision): string {
  if (earlierFailureWarnings(view, target).length === 0) return '';
  return `; revision ${target.beforeFailures} has the data from before the earlier failures`;
}

export function toCheckpoint(view: View, target: Revision): Advice {
  const [{ stack }, { revision }] = [target, target.summary];
  // Name an upgrade first, because it keeps all writes. It cannot be the entry's command, because it needs the project's files.
  const upgrades = unreadableDatabases(view, stack);
  const lead = upgrades.length > 0 ? `${upgrades.join('; ')}; or` : 'the release may have changed the data, so';
  return {
    remedy: suggest('stack rollback --with-data', stack, String(revision)),
    purpose: `return to revision ${revision} with its data and set the later writes aside`,
    hint: `${lead} return to revision ${revision} with its checkpoint, which sets the later writes aside${olderWayBack(view, target)}`,
  };
}

/**
 * Restores a stack's newest backup from before the release that followed revision `working`. A later one may have the changed data. The
 * dry run comes first, because the failure may have another cause than the data, and a restore drops the writes since the backup.
 */
export function toBackup(view: View, stack: string, working: number): Advice[] {
  const history = view.lookup('REVISION', 'stack', stack).map(({ summary }) => summary);
  // A rollback to the revision that has worked shows that the revision could still read the data then.
  const last = history.findLast((one) => one.revision === working || (one.restored === working && isVerified(one)));
  const next = last && history.find(({ revision }) => revision > last.revision);
  if (next === undefined) return [];
  const verification = view.get('BACKUP_CONFIG', backupConfigId)?.verification;
  const isBefore = (one: BackupRun): boolean => Math.max(one.startedAtMs, one.finishedAtMs) <= next.createdAtMs;
  const run = newestFirst(view.list('BACKUP_RUN')).find(
    (one) => isBefore(one) && !isDamaged(one, verification) && hasAllData(one, stack),
  );
  if (run === undefined) return [];
  const backup = `the backup of ${timeText(run.startedAtMs)}`;
  const args = ['--stack', stack, '--backup', run.id.slice(0, 12)];
  return [
    {
      remedy: suggest('backup restore --dry-run', ...args),
      hint: `if a later release has changed the data, restore ${backup}, which sets the later writes aside`,
    },
    {
      remedy: suggest('backup restore', ...args),
      purpose: `restore ${backup} and set the later writes aside, if a later release has changed the data`,
    },
  ];
}

function hasAllData(run: BackupRun, stack: string): boolean {
  const sources = run.items.flatMap((item) => (item.stacks.includes(stack) && item.skipped === '' ? item.sources : []));
  return sources.length > 0 && sources.every(({ source }) => backupTimesOf(source, [run]).length > 0);
}
