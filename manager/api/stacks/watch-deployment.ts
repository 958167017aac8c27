import { sleep, type Clock } from '../../../proto/base/index.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { WatchDeploymentRequest } from '../../../proto/gen/tallship/v1/WatchDeploymentRequest.ts';
import { isEqual, type Deployment } from '../../../proto/model/index.ts';
import { isRelease, kindOf, outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { statusOf } from '../../deployments/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import type { Store, View } from '../../store/index.ts';
import { deploymentsOf, latestRelease } from './deployments.ts';
import { servicesOfStack } from './stack-history.ts';

const periodMs = 100;
/**
 * How often a watch confirms that this manager is still the leader. A partitioned leader sees no more changes, so its client must get an
 * error and ask another manager.
 */
const confirmPeriodMs = 3000;

export interface WatchOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'linearizableRead'>;
  readonly clock: Clock;
}

/**
 * Yields a deployment's status whenever it changes, until the deployment ends. The status depends on every task of the stack, so it is
 * polled instead of computed for each store change.
 */
export async function* watchDeployment(
  { store, raft, clock }: WatchOptions,
  { stack, number }: WatchDeploymentRequest,
  signal: AbortSignal,
): AsyncGenerator<DeploymentStatus> {
  // Number 0 means the latest deployment that is not a stack removal, so that a client waiting for a deploy does not mistake a successful
  // removal for the deploy's success.
  const latest = deploymentsOf(store.view(), stack).findLast((one) => kindOf(one) !== 'KIND_REMOVAL');
  const id = number === 0 ? latest?.id : `${stack}/${number}`;
  let last: { readonly view: View; readonly status: DeploymentStatus } | undefined;
  for (let elapsedMs = periodMs; ; elapsedMs += periodMs) {
    const view = store.view();
    const deployment = view.get('DEPLOYMENT', id ?? '');
    if (deployment === undefined) {
      if (deploymentsOf(view, stack).length + servicesOfStack(view, stack).length === 0)
        throw new AppError('notFound', `no such stack: ${stack}; see \`tsctl stack ls\``);
      const what = number === 0 ? 'no deployment' : `no deployment ${number}`;
      throw new AppError('notFound', `stack ${stack} has ${what}; see \`tsctl stack history ${stack}\``);
    }
    const status: DeploymentStatus =
      view === last?.view ? last.status : { ...statusOf(view, deployment), ...releaseOf(view, deployment) };
    if (!isEqual(status, last?.status)) yield status;
    if (status.state !== 'DEPLOYMENT_RUNNING') return;
    last = { view, status };
    await sleep(clock, periodMs, signal);
    if (elapsedMs % confirmPeriodMs === 0) await raft.linearizableRead(signal);
  }
}

/** What a client needs to know of the deploy or rollback that a deployment is, or that a stop, start or restart follows. */
function releaseOf(view: View, { status }: Deployment): Pick<DeploymentStatus, 'needsWorkingRoutes' | 'failedBefore'> {
  const release = latestRelease(deploymentsOf(view, status.stack).filter((one) => one.status.number <= status.number));
  if (release === undefined || !isRelease(release)) return {};
  const { number } = release.status;
  return {
    ...(release.options.rollbackOnFailure && { needsWorkingRoutes: true }),
    ...(outcomeOf(release) !== undefined && number !== status.number && { failedBefore: number }),
  };
}
