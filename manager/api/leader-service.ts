import type { Implementation, ServiceName } from '../../proto/rpc/index.ts';
import type { RaftNode } from '../raft/index.ts';
import type { Store } from '../store/index.ts';
import { requireOperator } from './access.ts';
import { callByName, intercept } from './intercept.ts';
import type { LeaderClient } from './leader-client.ts';

export interface LeaderPorts {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'linearizableRead'>;
  readonly leader: Pick<LeaderClient, 'isLeading' | 'to'>;
}

/** A service for operators that the leader answers from its latest state. Any manager answers the method `watchMethod` itself. */
export function leaderService<Name extends ServiceName>(
  service: Name,
  own: Implementation<Name>,
  { store, raft, leader }: LeaderPorts,
  watchMethod?: keyof Implementation<Name>,
): Implementation<Name> {
  return intercept(service, own, async ({ name, input, context }, next) => {
    requireOperator(context, store.view());
    if (name === watchMethod) return next(input, context);
    if (!leader.isLeading) return callByName(leader.to(service, context), name, input);
    await raft.linearizableRead(context.signal);
    return next(input, context);
  });
}
