import { problemOf, type BackupRun } from '../../proto/model/backups.ts';
import type { Store } from '../store/index.ts';

/** The events of backups. Runs that are read back from the repository are not news. */
export async function* watchRuns(store: Store, signal: AbortSignal): AsyncGenerator<Partial<BackupRun>> {
  const watch = store.watch({ signal });
  yield {};
  for await (const { events } of watch) {
    for (const { kind, action, object, previous } of events) {
      if (kind === 'BACKUP_RUN' && action === 'updated' && object.state !== previous?.state)
        yield { ...object, items: [], error: problemOf(object) };
    }
  }
}
