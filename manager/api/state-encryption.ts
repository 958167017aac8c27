import { AppError, type CallContext, type Implementation } from '../../proto/rpc/index.ts';
import type { RaftNode } from '../raft/index.ts';
import type { Store } from '../store/index.ts';
import { actorOf, requireOperator } from './access.ts';
import { keySettings, rotateKeys } from './key-settings.ts';
import type { LeaderClient } from './leader-client.ts';

export function stateEncryption(
  store: Store,
  raft: Pick<RaftNode, 'linearizableRead' | 'useKey'>,
  leader: LeaderClient,
): Implementation<'StateEncryption'> {
  return {
    async GetKeySettings({ allowStale }, context) {
      requireLocal(context);
      if (!allowStale) await raft.linearizableRead(context.signal);
      return keySettings(store.view());
    },
    async RotateKeys(request, context) {
      requireOperator(context, store.view());
      if (!leader.isLeading) return leader.to('StateEncryption', context).rotateKeys(request);
      await store.update((tx) => rotateKeys(tx, request.unlockKey), actorOf(context));
      return {};
    },
    async UseDataKey({ key }, context) {
      requireLocal(context);
      if (Buffer.from(key, 'base64').length !== 32) throw new AppError('invalid', 'a data key must have 32 bytes');
      await raft.useKey(key);
      return {};
    },
  };
}

function requireLocal({ peer }: CallContext): void {
  if (peer !== 'local') throw new AppError('forbidden', "only the agent on this manager's host may do this");
}
