import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { Preview } from '../../proto/gen/tallship/v1/Preview.ts';
import type { SubmitDeploymentRequest } from '../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { isWithin } from '../../proto/model/content.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { updateStack } from '../deployments/index.ts';
import type { Store, View } from '../store/index.ts';
import { listCopies } from '../volumes/index.ts';
import { listPreviews } from './admission.ts';

export interface PreviewExpiryOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly submit: (request: SubmitDeploymentRequest, actor: string) => Promise<unknown>;
}

const actor = 'preview expiry';
/** After a failed removal. A node that is down makes it fail, and may stay down for long. */
const retryMs = { usual: 10_000, whileNodeIsDown: 600_000 };
/** Timers cannot be longer than 24 days. */
const sleepMsMax = 24 * 3600_000;

/** Removes the previews that have expired, and finishes the removals that have failed. Runs on the leader, for one term. */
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
        const times = listPreviews(view).map(([stack, preview]) => ({ stack, dueMs: dueMsOf(view, stack, preview) }));
        const due = times.filter(({ dueMs }) => dueMs <= clock.now());
        await Promise.all(due.map(({ stack }) => remove(options, stack)));
        const nextMs = Math.min(...times.filter((one) => !due.includes(one)).map(({ dueMs }) => dueMs));
        return nextMs === Infinity ? undefined : Math.min(nextMs, clock.now() + sleepMsMax);
      },
    },
  });
}

function dueMsOf(view: View, stack: string, { expiresAtMs, isRemoving }: Preview): number {
  if (!isRemoving) return expiresAtMs;
  const last = view.lookup('DEPLOYMENT', 'stack', stack).at(-1);
  if (!last?.status.isRemoval) return 0;
  if (last.status.state === 'DEPLOYMENT_RUNNING') return Infinity;
  const awaitsNode = listCopies(view)
    .filter(({ source, projectKey }) => source.startsWith(`${stack}_`) || isWithin(projectKey, stack))
    .some(({ nodeId }) => view.get('NODE', nodeId)?.status.state === 'DOWN');
  return last.updatedAtMs + (awaitsNode ? retryMs.whileNodeIsDown : retryMs.usual);
}

async function remove({ store, clock, submit }: PreviewExpiryOptions, stack: string): Promise<void> {
  // A deploy may just have renewed it. None can once it is marked.
  await store.update((tx) => {
    updateStack(tx, stack, ({ preview }) =>
      preview && preview.expiresAtMs <= clock.now() ? { preview: { ...preview, isRemoving: true } } : {},
    );
  }, actor);
  const view = store.view();
  if (!view.get('STACK', stack)?.preview?.isRemoving) return;
  const request = { stack, requestId: `expiry-${view.version}`, removal: {} };
  await submit(decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', request)), actor);
}
