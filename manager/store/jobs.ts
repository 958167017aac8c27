/** Long work on nodes that stored objects call for, such as a volume move or a restore. */
import { follow, Reconciler, sleep, type Clock, type Running } from '../../proto/base/index.ts';
import { toAppError } from '../../proto/rpc/index.ts';
import type { Store } from './store.ts';
import type { View } from './view.ts';

export type Job = (signal: AbortSignal) => Promise<unknown>;

interface JobPorts {
  readonly store: Store;
  readonly clock: Clock;
}

export interface JobsOptions extends JobPorts {
  /** A job is cancelled when its key is no longer among these. */
  readonly jobsOf: (view: View) => Iterable<readonly [string, Job]>;
  readonly onError: (error: unknown) => void;
}

const attemptsMax = 10;
const retryDelayMs = 1000;

/** A job runs for as long as the store calls for it, and is retried if it fails. */
export function startJobs({ store, clock, jobsOf, onError }: JobsOptions): Running {
  const running = new Map<string, Reconciler>();
  const backoff = { firstMs: retryDelayMs, maxMs: retryDelayMs };
  const runOnly = (jobs: ReadonlyMap<string, Job>): undefined => {
    for (const [key, reconciler] of running) if (!jobs.has(key) && running.delete(key)) void reconciler.stop();
    for (const [key, job] of jobs) {
      if (running.has(key)) continue;
      const reconcile = (signal: AbortSignal): Promise<number> => job(signal).then(() => retryDelayMs);
      const reconciler = new Reconciler({ reconcile, clock, onError, backoff });
      running.set(key, reconciler);
      reconciler.markDirty();
    }
  };
  const work = async (): Promise<undefined> => runOnly(new Map(jobsOf(store.view())));
  const following = follow({ source: store.watch(), clock, onError, follower: { observe: () => undefined, work } });
  return { stop: () => following.stop().then(() => runOnly(new Map())) };
}

/** Rides out an agent's restart, and its reconnection to a new leader. A refusal by an agent is final. */
export async function retrySteps<T>(work: () => Promise<T>, clock: Clock, signal: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work();
    } catch (error) {
      if (attempt === attemptsMax || toAppError(error).code === 'failedPrecondition') throw error;
    }
    await sleep(clock, retryDelayMs, signal);
  }
}

/** Waits until the store satisfies the condition. Returns false after the timeout. */
export async function untilStored(
  holds: (view: View) => boolean,
  {
    store,
    clock,
    signal,
    timeoutMs,
  }: JobPorts & { readonly signal: AbortSignal; readonly timeoutMs?: number | undefined },
): Promise<boolean> {
  const watcher = store.watch({ signal });
  const cancel = timeoutMs === undefined ? undefined : clock.after(timeoutMs, () => watcher.close());
  try {
    while (!holds(store.view())) {
      const { done } = await watcher.next();
      signal.throwIfAborted();
      if (done === true) return false;
    }
    return true;
  } finally {
    cancel?.();
    watcher.close();
  }
}
