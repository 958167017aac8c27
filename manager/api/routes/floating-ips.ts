import { systemClock } from '../../../proto/base/index.ts';
import { AppError, NotLeaderError, type CallContext, type Implementation } from '../../../proto/rpc/index.ts';
import { eventsOf, FloatingRequests, type FloatingLeases } from '../../floating/index.ts';
import { requireSeen, type Store } from '../../store/index.ts';
import { actorOf } from '../rights/require-operator.ts';
import { find } from '../../../proto/rpc/objects/find.ts';

type FloatingIps = Implementation<'FloatingIps'>;

export interface FloatingServicesOptions {
  readonly store: Store;
  /** Returns the floating IP leases, or undefined if this manager is not the leader. */
  readonly floating: () => FloatingLeases | undefined;
}

export function floatingServices({ store, floating }: FloatingServicesOptions): {
  FloatingIps: FloatingIps;
  FloatingLeases: Implementation<'FloatingLeases'>;
} {
  const leases = (): FloatingLeases => {
    const current = floating();
    if (current === undefined) throw new NotLeaderError('this manager is not the leader');
    return current;
  };
  const requests = (context: CallContext): FloatingRequests =>
    new FloatingRequests({
      store,
      clock: systemClock,
      leases: leases(),
      actor: actorOf(context),
      signal: context.signal,
    });
  const own: FloatingIps = {
    AddFloatingIp: (request, context) => requests(context).add(request),
    MoveFloatingIp: ({ address, node }, context) => requests(context).move(address, find(store.view(), 'NODE', node)),
    async RemoveFloatingIp({ address }, context) {
      await requests(context).remove(address);
      return {};
    },
    ListFloatingIps: async (_, context) => ({ addresses: requests(context).list() }),
    async *WatchFloatingIps(_, { signal }) {
      const watch = store.watch({ signal });
      yield {};
      for await (const { events } of watch)
        for (const event of events) yield* eventsOf(store.view(), event, Date.now());
    },
  };
  return {
    FloatingIps: own,
    FloatingLeases: {
      async Renew(renewal, { peer }) {
        if (typeof peer !== 'object') throw new AppError('forbidden', 'only a node of this cluster may do this');
        const current = leases();
        requireSeen(store.view(), renewal.seen);
        return current.renew(peer.nodeId, renewal);
      },
    },
  };
}
