import { imagesOf } from '../proto/model/images/content.ts';
import { isFinal } from '../proto/model/index.ts';
import { AppError, type Implementations } from '../proto/rpc/index.ts';
import { requireMember } from './api/rights/require-operator.ts';
import type { Bus } from './bus/index.ts';
import { shortfallsOfLeaving } from './protection/index.ts';
import type { RaftNode } from './raft/index.ts';
import { requireSeen, retainedContainers, type Store, type View } from './store/index.ts';
import { remoteVolumes, retainedVolumes, standbyContainers } from './volumes/index.ts';

interface NodeServicesOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'linearizableRead'>;
  readonly bus: Pick<Bus, 'appendLogs'>;
}

const quorumTimeoutMs = 2000;

/** Services that agents call on any manager, outside their session with the leader. */
export function nodeServices({ store, raft, bus }: NodeServicesOptions): Implementations {
  const catchUp = (allowStale: boolean): Promise<unknown> =>
    raft.linearizableRead(AbortSignal.timeout(quorumTimeoutMs)).catch((error: unknown) => {
      if (!allowStale) throw new AppError('unavailable', 'the managers have no quorum', error);
    });
  return {
    LogStore: {
      Append: async ({ batches }, context) => bus.appendLogs(requireMember(store.view(), context), batches),
    },
    ImageRetention: {
      async List({ allowStale, forStandbys, seen }, context) {
        const nodeId = requireMember(store.view(), context);
        await catchUp(allowStale);
        // Without a quorum, a follower may lag behind the node, and pruning images may be what restores the quorum.
        if (!allowStale) requireSeen(store.view(), seen);
        return { references: retainedImages(store.view(), nodeId, forStandbys) };
      },
    },
    VolumeRetention: {
      async PlanLeave(_request, context) {
        const nodeId = requireMember(store.view(), context);
        await catchUp(true);
        return { shortfalls: shortfallsOfLeaving(store.view(), nodeId) };
      },
      async List({ volumes, seen }, context) {
        const nodeId = requireMember(store.view(), context);
        await catchUp(false);
        requireSeen(store.view(), seen);
        return { volumes: retainedVolumes(store.view(), nodeId, volumes) };
      },
      async Locate({ volumes, seen }, context) {
        const nodeId = requireMember(store.view(), context);
        await catchUp(false);
        requireSeen(store.view(), seen);
        return { volumes: remoteVolumes(store.view(), nodeId, volumes) };
      },
    },
  };
}

/**
 * The images that a node should keep. They include those of all services, because any service may be scheduled or rolled back onto the node
 * while its registry is down.
 */
function retainedImages(view: View, nodeId: string, forStandbys: boolean): string[] {
  const tasks = view.tasksOfNode(nodeId).filter(({ status }) => !isFinal(status.state));
  const containers = forStandbys
    ? standbyContainers(view, nodeId)
    : [...retainedContainers(view), ...tasks.map(({ spec }) => spec.container)];
  const references = containers.flatMap((container) => [...imagesOf(container), container.imageContent]);
  return [...new Set(references)].filter((reference) => reference !== '');
}
