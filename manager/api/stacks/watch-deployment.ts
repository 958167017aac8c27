import { sleep, type Clock } from '../../../proto/base/index.ts';
import { Pace } from '../../../proto/base/pace.ts';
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

/** The status depends on every task of the stack, so a busy store has it computed only once in this period. */
const paceMs = 100;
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

/** Yields a deployment's status whenever it changes, until the deployment ends. */
export async function* watchDeployment(
  options: WatchOptions,
  { stack, number }: WatchDeploymentRequest,
  signal: AbortSignal,
): AsyncGenerator<DeploymentStatus> {
  const { store } = options;
  // Number 0 means the latest deployment that is not a stack removal, so that a client waiting for a deploy does not mistake a successful
  // removal for the deploy's success.
  const latest = deploymentsOf(store.view(), stack).findLast((one) => kindOf(one) !== 'KIND_REMOVAL');
  const id = number === 0 ? latest?.id : `${stack}/${number}`;
  let last: DeploymentStatus | undefined;
  for await (const view of viewsOf(options, signal)) {
    const deployment = view.get('DEPLOYMENT', id ?? '');
    if (deployment === undefined) {
      if (deploymentsOf(view, stack).length + servicesOfStack(view, stack).length === 0)
        throw new AppError('notFound', `no such stack: ${stack}; see \`tsctl stack ls\``);
      const what = number === 0 ? 'no deployment' : `no deployment ${number}`;
      throw new AppError('notFound', `stack ${stack} has ${what}; see \`tsctl stack history ${stack}\``);
    }
    const status: DeploymentStatus = { ...statusOf(view, deployment), ...releaseOf(view, deployment) };
    if (!isEqual(status, last)) yield status;
    if (status.state !== 'DEPLOYMENT_RUNNING') return;
    last = status;
  }
}

/** Yields the store's view now, and again after each change. Throws if the signal aborts, or this manager is no longer the leader. */
async function* viewsOf({ store, raft, clock }: WatchOptions, signal: AbortSignal): AsyncGenerator<View> {
  const [watch, pace] = [store.watch({ signal }), new Pace(paceMs)];
  let due = Promise.withResolvers<undefined>();
  let cancel = clock.after(confirmPeriodMs, () => due.resolve(undefined));
  try {
    for (let stored = watch.next(); ; stored = watch.next()) {
      yield store.view();
      while ((await Promise.race([due.promise, stored])) === undefined) {
        await raft.linearizableRead(signal);
        due = Promise.withResolvers<undefined>();
        cancel = clock.after(confirmPeriodMs, () => due.resolve(undefined));
      }
      signal.throwIfAborted();
      const nowMs = clock.now();
      const dueMs = pace.next(nowMs);
      if (dueMs > nowMs) await sleep(clock, dueMs - nowMs, signal);
    }
  } finally {
    cancel();
    watch.close();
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
