import type { BackupEvent } from '../../proto/gen/tallship/v1/BackupEvent.ts';
import { problemOf, statusOf, type BackupRun } from '../../proto/model/backups/backups.ts';
import type { Store } from '../store/index.ts';

const restoreActions: Readonly<Record<string, string>> = {
  RESTORE_STAGING: 'running',
  RESTORE_DONE: 'complete',
  RESTORE_FAILED: 'failed',
};

/** Yields the events of backups and restores. Runs that are only read back from the repository produce no event. */
export async function* watchBackups(store: Store, signal: AbortSignal): AsyncGenerator<Partial<BackupEvent>> {
  const watch = store.watch({ signal });
  yield {};
  for await (const { events } of watch) {
    for (const { kind, action, object, previous } of events) {
      const base = { id: object.id, version: object.version, atMs: object.updatedAtMs };
      if (kind === 'BACKUP_RUN' && action === 'updated' && object.state !== previous?.state)
        yield { ...base, type: 'backup', action: statusOf(object), message: messageOf(object) };
      if (kind !== 'RESTORE' || action === 'removed' || object.status.phase === previous?.status.phase) continue;
      const { phase, subject, error } = object.status;
      const name = restoreActions[phase];
      if (name !== undefined)
        yield { ...base, type: 'restore', action: name, message: subject + (error && `: ${error}`) };
    }
  }
}

function messageOf(run: BackupRun): string {
  return [run.stack && `stack ${run.stack}`, problemOf(run)].filter(Boolean).join(': ');
}
