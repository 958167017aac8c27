import { follow, Reconciler, type Running } from '../../../proto/base/index.ts';
import { isUnderway, type Restore } from '../../../proto/model/restore.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import { loadersOf } from './loader.ts';
import { referenceOf, removeLoaders, RestoreRun, retryDelayMs, type RestorerOptions } from './run.ts';
import { isUp } from './state.ts';
import { endRestore } from './transitions.ts';

type Job = (signal: AbortSignal) => Promise<unknown>;

/** Carries out the recorded restores. A job runs for as long as the store calls for it, and is retried if it fails. */
export function startRestorer(options: RestorerOptions): Running {
  const { store, clock, log } = options;
  const running = new Map<string, Reconciler>();
  const onError = (error: unknown): void => log.warn({ err: error }, 'a step of a restore failed; retrying');
  const runOnly = (jobs: ReadonlyMap<string, Job>): undefined => {
    for (const [key, reconciler] of running) if (!jobs.has(key) && running.delete(key)) void reconciler.stop();
    for (const [key, job] of jobs) {
      if (running.has(key)) continue;
      const reconcile = (signal: AbortSignal): Promise<number> => job(signal).then(() => retryDelayMs);
      const reconciler = new Reconciler({
        reconcile,
        clock,
        onError,
        backoff: { firstMs: retryDelayMs, maxMs: 10_000 },
      });
      running.set(key, reconciler);
      reconciler.markDirty();
    }
  };
  const work = async (): Promise<undefined> =>
    runOnly(
      new Map(
        store
          .view()
          .list('RESTORE')
          .flatMap((restore) => jobsOf(restore, options)),
      ),
    );
  const following = follow({ source: store.watch(), clock, onError, follower: { observe: () => undefined, work } });
  return { stop: () => following.stop().then(() => runOnly(new Map())) };
}

function jobsOf(restore: Restore, options: RestorerOptions): [string, Job][] {
  const { store } = options;
  const { id, status, unclean } = restore;
  const view = store.view();
  if (isUnderway(restore)) {
    const fail = (reason: string): Promise<number> => store.update((tx) => endRestore(tx, id, reason));
    const down = status.items.find(({ nodeId }) => (view.get('NODE', nodeId)?.status.state ?? 'DOWN') === 'DOWN');
    if (down !== undefined && !status.isSwitched) return [[`${id} fail`, () => fail(`${down.hostname} went down`)]];
    const run: Job = (signal) =>
      new RestoreRun(id, options, signal).run().catch(async (error: unknown) => {
        if (!signal.aborted) await fail(toAppError(error).message);
      });
    return [[`${id} run`, run]];
  }
  if (unclean.length === 0) return [];
  if (loadersOf(view, id).some(({ removing }) => !removing))
    return [[`${id} unload`, () => removeLoaders(id, options)]];
  const present = unclean.filter((nodeId) => view.get('NODE', nodeId) === undefined || isUp(view.get('NODE', nodeId)));
  return present.map((nodeId) => [`${id} clean ${nodeId}`, (signal) => cleanUp(restore, nodeId, options, signal)]);
}

/** A restore that did not switch puts back whatever the node had, and only then lets tasks use it again. */
async function cleanUp(
  restore: Restore,
  nodeId: string,
  { store, steps }: RestorerOptions,
  signal: AbortSignal,
): Promise<void> {
  const type = restore.status.isSwitched ? 'finish' : 'revert';
  const items = restore.status.items.filter((item) => item.nodeId === nodeId && item.origin !== 'ORIGIN_STALE');
  for (const item of store.view().get('NODE', nodeId) === undefined ? [] : items)
    await steps.run({ nodeId, step: { type, ...referenceOf(restore, item) } }, signal);
  await store.update((tx) => {
    const { unclean = [] } = { ...tx.get('RESTORE', restore.id) };
    tx.patch('RESTORE', restore.id, { unclean: unclean.filter((id) => id !== nodeId) });
  });
}
