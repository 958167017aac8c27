import type { WatchRequest } from '../../proto/gen/tallship/v1/WatchRequest.ts';
import type { ClientDuplex } from '../../proto/rpc/client.ts';
import type { Duplex, Implementation } from '../../proto/rpc/index.ts';
import { clusterVersion, type Store } from '../store/index.ts';
import { requireOperator } from './access.ts';
import { requireUpgraded } from './feature-gate.ts';
import { callByName, intercept } from './intercept.ts';
import type { LeaderClient } from './leader-client.ts';

type Control = Implementation<'Control'>;

/**
 * The Control service of every manager: followers forward calls to the leader. The caller is authorized here, because the leader sees
 * only the follower's certificate.
 */
export function forwardToLeader(own: Control, leader: LeaderClient, store: Store): Control {
  const forwarding = intercept('Control', own, async ({ name, input, context }, next) => {
    if (leader.isLeading) return next(input, context);
    requireOperator(context, store.view());
    // gRPC would write each event of a batch by itself.
    const isDirect = name === 'Watch' && (input as WatchRequest).paced === true && clusterVersion(store.view()) >= 3;
    const client = leader.to('Control', context, isDirect);
    if (name !== 'Tunnel' && name !== 'Sync') return callByName(client, name, input);
    const stream = input as Duplex<object, object>;
    const onward: ClientDuplex<object, object> = name === 'Sync' ? client.sync() : client.tunnel();
    // Each direction stays open after the other has ended.
    return Promise.all([pump(stream, onward).then(() => onward.end()), pump(onward, stream)]);
  });
  return {
    ...forwarding,
    Metrics: own.Metrics,
    async Change(request, context) {
      requireOperator(context, store.view());
      requireUpgraded(store.view(), request.changes);
      return forwarding.Change(request, context);
    },
  };
}

async function pump(from: AsyncIterable<object>, to: Pick<Duplex<object, object>, 'write'>): Promise<void> {
  for await (const frame of from) await to.write(frame);
}
