import { AppError, NotLeaderError, type Implementation } from '../../proto/rpc/index.ts';
import { requireSeen, type View } from '../store/index.ts';
import { Dispatcher, type DispatcherOptions } from './dispatcher.ts';
import { refuseOutdatedDisk } from './liveness/host-claims.ts';

export function startDispatcher(options: DispatcherOptions): Dispatcher {
  return new Dispatcher(options);
}

export interface Leadership {
  /** The dispatcher of the current term; undefined on a manager that does not lead. */
  readonly dispatcher: () => Dispatcher | undefined;
  /** `host:port` of the leader, where known. */
  readonly leader: () => string | undefined;
  /** Returns this manager's view of the store, which may lag behind the leader's. */
  readonly view?: () => View;
  /** Called when a node asks a follower to rejoin. Returns whether no leader can be elected without that node. */
  readonly needsVoteOf?: (nodeId: string) => boolean;
}

/** Creates the Dispatcher RPC service, which every manager serves. A follower redirects agents to the leader. */
export function dispatcherService({ dispatcher, leader, view, needsVoteOf }: Leadership): Implementation<'Dispatcher'> {
  const current = (): Implementation<'Dispatcher'> => {
    const service = dispatcher()?.service;
    if (service === undefined) throw new NotLeaderError('this manager is not the leader', leader());
    return service;
  };
  return {
    Session: async (stream, context) => current().Session(stream, context),
    async CheckClaim(request, context) {
      if (dispatcher() === undefined && view !== undefined && typeof context.peer === 'object') {
        refuseOutdatedDisk(view(), context.peer.nodeId, request);
        // Without a leader, this manager's state is the one for which a rejoining host would give up its own.
        if (leader() === undefined) requireSeen(view(), request.seen);
        if (request.rejoin === true && needsVoteOf?.(context.peer.nodeId) === true)
          throw new AppError('voteNeeded', 'the other manager cannot be elected without this one');
      }
      return current().CheckClaim(request, context);
    },
    GetNetworkState: async (request, context) => current().GetNetworkState(request, context),
    AcceptTunnel: async (stream, context) => current().AcceptTunnel(stream, context),
    async *FetchContent(request, context) {
      yield* current().FetchContent(request, context);
    },
    ReplicateContent: async (request, context) => current().ReplicateContent(request, context),
    RenewLease: async (request, context) => current().RenewLease(request, context),
    FindAttachableNetwork: async (request, context) => current().FindAttachableNetwork(request, context),
    AnnounceExit: async (request, context) => current().AnnounceExit(request, context),
    ShutDown: async (request, context) => current().ShutDown(request, context),
    Leave: async (request, context) => current().Leave(request, context),
  };
}
