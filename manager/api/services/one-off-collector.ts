import { follow, type Running } from '../../../proto/base/index.ts';
import { isFinal, type Service, type Task } from '../../../proto/model/index.ts';
import { needsClient } from '../../../proto/model/stacks/one-off.ts';
import type { SweeperOptions } from '../network/network-sweeper.ts';

/** How long an attached one-off job that never ran is kept, so that its client can learn why the task failed. */
const endedMsMax = 15_000;
/** How long a job is kept after it ends if it was detached or has lost its client, so that its logs stay readable. */
const endedDetachedMsMax = 3_600_000;
const unplacedMsMax = 60_000;

/** Removes the jobs of `stack run` that their client has not removed. Runs on the leader. */
export function startOneOffCollector({ store, clock, log }: SweeperOptions): Running {
  return follow({
    source: store.watch(),
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot remove a one-off job; retrying'),
    follower: {
      observe: () => undefined,
      async work() {
        const view = store.view();
        const jobs = view
          .lookup('SERVICE', 'one-off')
          .map((job) => ({ id: job.id, dueMs: expiryOf(job, view.tasksOfService(job.id)) }));
        const expired = jobs.filter(({ dueMs }) => dueMs <= clock.now());
        if (expired.length > 0) {
          await store.update((tx) => {
            for (const { id } of expired) if (tx.get('SERVICE', id)) tx.patch('SERVICE', id, { removing: true });
          });
        }
        const nextMs = Math.min(...jobs.filter((job) => !expired.includes(job)).map(({ dueMs }) => dueMs));
        return nextMs === Infinity ? undefined : nextMs;
      },
    },
  });
}

function expiryOf({ createdAtMs }: Service, tasks: readonly Task[]): number {
  const ended = tasks.find(({ status }) => isFinal(status.state));
  if (ended !== undefined)
    return (
      ended.updatedAtMs + (needsClient(ended) && ended.status.exitCode === undefined ? endedMsMax : endedDetachedMsMax)
    );
  return tasks.some(({ nodeId }) => nodeId !== '') ? Infinity : createdAtMs + unplacedMsMax;
}
