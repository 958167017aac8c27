import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { Preview } from '../../proto/gen/tallship/v1/Preview.ts';
import type { SubmitDeploymentRequest } from '../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import { kindOf } from '../../proto/model/stacks/deployment.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { updateStack } from '../deployments/index.ts';
import type { AgreedDate, Store, View } from '../store/index.ts';
import { listPreviews } from './admission.ts';

export interface PreviewExpiryOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly date: Pick<AgreedDate, 'now'>;
  readonly log: Log;
  readonly submit: (request: SubmitDeploymentRequest, actor: string) => Promise<unknown>;
}

const actor = 'preview expiry';
/** The delay before a failed preview removal is retried. It doubles with each failure, and is at its maximum while a node is down. */
const retryMs = { first: 10_000, max: 600_000 };
/** The longest time that the loop sleeps at once, because a Node.js timer cannot exceed about 24 days. */
const sleepMsMax = 24 * 3600_000;

/**
 * Removes the previews that have expired, and the variables of those that have not existed for a while. Retries the removals that have failed. Runs on
 * the leader, for one term.
 */
export function startPreviewExpiry(options: PreviewExpiryOptions): Running {
  const { store, clock, log } = options;
  return follow({
    source: store.watch(),
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot remove a preview; retrying'),
    follower: {
      observe: () => undefined,
      async work() {
        const view = store.view();
        const times = [
          ...listPreviews(view).map(([stack, preview]) => ({ stack, dueMs: dueMsOf(view, stack, preview) })),
          ...view
            .lookup('STACK', 'expiring-variables')
            .map(({ id, variablesExpireAtMs = Infinity }) => ({ stack: id, dueMs: variablesExpireAtMs })),
        ];
        const due = times.filter(({ dueMs }) => dueMs <= clock.now());
        await Promise.all(due.map(({ stack }) => remove(options, stack)));
        // The agreed date trails the leader's clock, and no change of the store announces that it has caught up.
        const againMs = clock.now() + reportPeriodMs;
        const nextMs = Math.min(...times.map((one) => (due.includes(one) ? againMs : one.dueMs)));
        return nextMs === Infinity ? undefined : Math.min(nextMs, clock.now() + sleepMsMax);
      },
    },
  });
}

function dueMsOf(view: View, stack: string, { expiresAtMs, isRemoving }: Preview): number {
  if (expiresAtMs === 0) return Infinity;
  if (!isRemoving) return expiresAtMs;
  const deployments = view.lookup('DEPLOYMENT', 'stack', stack);
  const last = deployments.at(-1);
  if (last === undefined || kindOf(last) !== 'KIND_REMOVAL') return 0;
  if (last.status.state === 'DEPLOYMENT_RUNNING') return Infinity;
  if (view.list('NODE').some(({ status }) => status.state === 'DOWN')) return last.updatedAtMs + retryMs.max;
  const failures = deployments.filter((one) => kindOf(one) === 'KIND_REMOVAL').length;
  return last.updatedAtMs + Math.min(retryMs.first * 2 ** (failures - 1), retryMs.max);
}

async function remove({ store, date, submit }: PreviewExpiryOptions, stack: string): Promise<void> {
  // Check the expiry again in the transaction, because a deploy may just have renewed the preview. Once the preview is marked as being
  // removed, deploys are refused.
  await store.update((tx) => {
    updateStack(tx, stack, ({ preview, variablesExpireAtMs = Infinity }) => {
      if (variablesExpireAtMs <= date.now()) {
        // An ordinary stack can take the name without a deploy, as through a restore, and then needs the variables.
        const isTaken = tx.view.lookup('SERVICE', 'stack', stack).length > 0;
        return isTaken ? { variablesExpireAtMs: undefined } : { variables: {}, envFiles: [], lockedVariables: [] };
      }
      return preview && preview.expiresAtMs <= date.now() ? { preview: { ...preview, isRemoving: true } } : {};
    });
  }, actor);
  const view = store.view();
  if (!view.get('STACK', stack)?.preview?.isRemoving) return;
  const request = { stack, requestId: `expiry-${view.version}`, removal: {} };
  await submit(decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', request)), actor);
}
