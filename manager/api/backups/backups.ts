import { NotLeaderError, type Implementation } from '../../../proto/rpc/index.ts';
import { overviewOf, requireConfig, watchBackups, type BackupLeader } from '../../backups/index.ts';
import type { Store } from '../../store/index.ts';
import { actorOf } from '../rights/require-operator.ts';

type Backups = Implementation<'Backups'>;

export interface BackupsServiceOptions {
  readonly store: Store;
  /** Returns the backup component of the current leadership term, or undefined if this manager is not the leader. */
  readonly backups: () => BackupLeader | undefined;
}

export function backupsService({ store, backups }: BackupsServiceOptions): Backups {
  const current = (): BackupLeader => {
    const component = backups();
    if (component === undefined) throw new NotLeaderError('this manager is no longer the leader');
    return component;
  };
  return {
    ConfigureBackups: (request, context) => current().configure(request, actorOf(context), context.signal),
    GetBackups: async () => overviewOf(store.view()),
    GetRecoveryKey: async () => ({ key: requireConfig(store.view()).recoveryKey }),
    RunBackup: ({ id }, context) => current().run(id, actorOf(context)),
    RunStackBackup: ({ id, stack }, context) => current().run(id, actorOf(context), stack),
    RemoveBackup: ({ id }, context) => current().remove(id, actorOf(context), context.signal),
    WatchBackups: (_, { signal }) => watchBackups(store, signal),
    VerifyBackups: ({ readPercent }, { signal }) => current().verify(readPercent, signal),
  };
}
