import { NotLeaderError, type Implementation } from '../../proto/rpc/index.ts';
import type { RestoreRequests } from '../backups/restore/index.ts';
import type { RaftNode } from '../raft/index.ts';
import type { Store } from '../store/index.ts';
import { actorOf, requireOperator } from './access.ts';
import { callByName, intercept } from './intercept.ts';
import type { LeaderClient } from './leader-client.ts';

type Restores = Implementation<'Restores'>;

export interface RestoresServiceOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'linearizableRead'>;
  readonly leader: Pick<LeaderClient, 'isLeading' | 'to'>;
  /** The component of the current term. */
  readonly restores: () => RestoreRequests | undefined;
}

export function restoresService({ store, raft, leader, restores }: RestoresServiceOptions): Restores {
  const current = (): RestoreRequests => {
    const component = restores();
    if (component === undefined) throw new NotLeaderError('this manager is no longer the leader');
    return component;
  };
  const own: Restores = {
    StartRestore: (request, context) => current().start(request, actorOf(context), context.signal),
    GetRestore: async ({ id }) => current().get(id),
    CancelRestore: ({ id }, context) => current().cancel(id, actorOf(context)),
  };
  return intercept('Restores', own, async ({ name, input, context }, next) => {
    requireOperator(context, store.view());
    if (!leader.isLeading) return callByName(leader.to('Restores', context), name, input);
    await raft.linearizableRead(context.signal);
    return next(input, context);
  });
}
