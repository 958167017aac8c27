import { NotLeaderError, type Implementation } from '../../proto/rpc/index.ts';
import { overviewOf, requireConfig, watchBackups, type BackupLeader } from '../backups/index.ts';
import type { RaftNode } from '../raft/index.ts';
import type { Store } from '../store/index.ts';
import { actorOf, requireOperator } from './access.ts';
import { callByName, intercept } from './intercept.ts';
import type { LeaderClient } from './leader-client.ts';

type Backups = Implementation<'Backups'>;

export interface BackupsServiceOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'linearizableRead'>;
  readonly leader: Pick<LeaderClient, 'isLeading' | 'to'>;
  /** The component of the current term. */
  readonly backups: () => BackupLeader | undefined;
}

export function backupsService({ store, raft, leader, backups }: BackupsServiceOptions): Backups {
  const current = (): BackupLeader => {
    const component = backups();
    if (component === undefined) throw new NotLeaderError('this manager is no longer the leader');
    return component;
  };
  const own: Backups = {
    ConfigureBackups: (request, context) => current().configure(request, actorOf(context), context.signal),
    GetBackups: async () => overviewOf(store.view()),
    GetRecoveryKey: async () => ({ key: requireConfig(store.view()).recoveryKey }),
    RunBackup: ({ id }, context) => current().run(id, actorOf(context)),
    RemoveBackup: ({ id }, context) => current().remove(id, actorOf(context), context.signal),
    WatchBackups: (_, { signal }) => watchBackups(store, signal),
    VerifyBackups: ({ readPercent }, { signal }) => current().verify(readPercent, signal),
  };
  return intercept('Backups', own, async ({ name, input, context }, next) => {
    requireOperator(context, store.view());
    if (name === 'WatchBackups') return next(input, context);
    if (!leader.isLeading) return callByName(leader.to('Backups', context), name, input);
    await raft.linearizableRead(context.signal);
    return next(input, context);
  });
}
