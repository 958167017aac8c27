import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { ListProblemsResponseInput } from '../../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import type { Service } from '../../../proto/model/index.ts';
import type { Implementation } from '../../../proto/rpc/index.ts';
import { describeLoss, type QuorumMonitor } from '../../quorum/index.ts';
import type { Store, View } from '../../store/index.ts';
import type { LatestReports } from '../../volumes/index.ts';
import { requireMember, requireOperator } from '../rights/require-operator.ts';
import { isObjectVisible } from '../rights/visibility.ts';

/** How long a worker's call waits for an election. It is less than the time after which the worker takes the manager to be down. */
const electionWaitMs = 1500;

export interface QuorumOptions {
  readonly store: Store;
  readonly monitor: Pick<QuorumMonitor, 'awaitVerdict' | 'period'>;
  readonly ownNodeId: string;
  readonly latestReports: LatestReports;
}

/**
 * Returns this manager's own list of problems if the quorum is lost, or undefined if a leader can answer. `authorize` throws if the caller
 * may not read the list, and returns the scope to which the caller is limited, if any.
 */
export type ListWithoutQuorum = (
  stack: string,
  signal: AbortSignal,
  authorize?: (view: View) => CredentialScope | undefined,
) => Promise<ListProblemsResponseInput | undefined>;

export function listWithoutQuorum({ store, monitor, ownNodeId, latestReports }: QuorumOptions): ListWithoutQuorum {
  return async (stack, signal, authorize) => {
    const loss = await monitor.awaitVerdict(signal);
    if (loss === undefined) return undefined;
    const view = store.view();
    const scope = authorize?.(view);
    const isVisible = (service: Service): boolean =>
      scope === undefined || isObjectVisible(view, scope, 'SERVICE', service);
    return describeLoss(view, loss, {
      ownNodeId,
      nowMs: Date.now(),
      reports: [...(latestReports?.() ?? [])],
      stack,
      isVisible,
    });
  };
}

export function quorumService(options: QuorumOptions): Implementation<'Quorum'> {
  const { store, monitor } = options;
  const list = listWithoutQuorum(options);
  return {
    async GetLeaderlessPeriod(_request, context) {
      requireMember(store.view(), context);
      requireOperator(context, store.view());
      return monitor.period();
    },
    async ListQuorumProblems(_request, context) {
      requireMember(store.view(), context);
      const signal = AbortSignal.any([context.signal, AbortSignal.timeout(electionWaitMs)]);
      return (await list('', signal)) ?? {};
    },
  };
}
