/** Executes a stored backup run until it ends. A new leader executes a run again if it was interrupted. */
import { pastTime, type Log } from '../../proto/base/index.ts';
import { backupConfigId, isRestorable, isSaved, isWhole, orderOf } from '../../proto/model/backups/backups.ts';
import type { BackupItem, BackupRun } from '../../proto/model/backups/backups.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { sinceVersion5, type Transaction, type View } from '../store/index.ts';
import type { BackupPorts, RepositoryClient } from './repository.ts';
import { defaultRetention, expiredRuns } from './retention.ts';
import { saveItems } from './save.ts';
import { verifyAfterRepair } from './verify.ts';

export interface RunPorts extends BackupPorts {
  readonly log: Log;
  /** Whether a restore is in progress during which no backup may be made or removed. */
  readonly blocksBackups: (view: View) => boolean;
}

const attemptsMax = 3;
/** The minimum time between prunes of the repository. Pruning downloads and rewrites data, so it is not done after every run. */
const prunePeriodMs = 20 * 3_600_000;

/**
 * Saves a backup run and then applies retention. Throws only if the signal aborts or the store fails. Any other failure is recorded in the
 * run. `yields` is how often the run has given way to a restore, which does not count against its attempts.
 */
export async function executeRun(
  ports: RunPorts,
  client: RepositoryClient,
  id: string,
  signal: AbortSignal,
  yields: number,
): Promise<void> {
  const { store, clock } = ports;
  const current = (): BackupRun | undefined => store.view().get('BACKUP_RUN', id);
  const patch = async (fields: Partial<BackupRun>): Promise<void> => {
    await store.update((tx) => {
      signal.throwIfAborted();
      if (tx.get('BACKUP_RUN', id)?.state === 'BACKUP_FAILED') throw new AppError('cancelled', 'the backup has ended');
      tx.patch('BACKUP_RUN', id, fields);
    });
  };
  const failureOf = (work: Promise<unknown>): Promise<string> =>
    work.then(
      () => '',
      (error: unknown) => toAppError(error).message,
    );
  const save = async (run: BackupRun): Promise<void> => {
    if (run.attempts - yields >= attemptsMax)
      throw new AppError('unavailable', `it was interrupted ${run.attempts} times`);
    const times = startTimesOf(store.view(), Math.floor(clock.now()));
    const started = { attempts: run.attempts + 1, ...times, clusterId: client.clusterId };
    await patch({ ...started, state: 'BACKUP_RUNNING' });
    const items = await saveItems(store, client, run);
    await patch({ items });
    if (!items.some(isSaved)) throw new AppError('failedPrecondition', items[0]?.error ?? '');
    const finished = { ...run, ...started, items, state: stateOf(items), finishedAtMs: Math.floor(clock.now()) };
    const { runs: [saved] = [] } = await client.onAny({ action: 'commit', run: finished });
    if (saved === undefined) throw new AppError('internal', 'the node did not save the manifest');
    await patch({ items: saved.items, manifestId: saved.manifestId });
  };
  // Sync an interrupted run with the repository first, because the previous leader may have saved the manifest without recording that in
  // the store.
  if (current()?.state === 'BACKUP_RUNNING') await failureOf(client.sync());
  const stored = current();
  const error = stored === undefined || isRestorable(stored) ? '' : await failureOf(save(stored));
  const run = current();
  if (run === undefined) return;
  // A verification that cannot run stays due, and the next run repeats it.
  if (isRestorable(run) && isWhole(run))
    await failureOf(verifyAfterRepair(ports, client, stateOf(run.items) === 'BACKUP_COMPLETE'));
  const retentionError = isRestorable(run) ? await failureOf(applyRetention(ports, client, run)) : '';
  await patch({ ...endOf(run, error), retentionError, finishedAtMs: Math.floor(clock.now()) });
}

/**
 * Dates a run, and sorts it after the runs whose dates are later. Those dates are not corrected, because the present clock may be the wrong
 * one.
 */
function startTimesOf(view: View, startedAtMs: number): Partial<BackupRun> {
  const started = view.list('BACKUP_RUN').filter(({ attempts }) => attempts > 0);
  const latest = Math.max(0, ...started.map(orderOf));
  return { startedAtMs, ...(latest > startedAtMs && sinceVersion5(view, { sortedAtMs: latest + 1 })) };
}

export function endRun(tx: Transaction, run: BackupRun, error: string, { isCancelled = false } = {}): void {
  tx.patch('BACKUP_RUN', run.id, {
    ...endOf(run, error),
    ...(isCancelled && sinceVersion5(tx.view, { isCancelled })),
    finishedAtMs: Math.floor(tx.nowMs),
  });
}

/**
 * The final fields of a run. A run without a manifest has failed, and its snapshot IDs are cleared because none of them can be restored.
 */
function endOf(run: BackupRun, error: string): Partial<BackupRun> {
  if (isRestorable(run)) return { state: stateOf(run.items) };
  return { state: 'BACKUP_FAILED', error, items: run.items.map((item) => ({ ...item, snapshotId: '' })) };
}

function stateOf(items: readonly BackupItem[]): BackupRun['state'] {
  return items.some(({ error }) => error !== '') ? 'BACKUP_PARTIAL' : 'BACKUP_COMPLETE';
}

/**
 * Removes the expired runs. The store is first synced with the repository, because a run that exists only in the store protects nothing.
 */
async function applyRetention(ports: RunPorts, client: RepositoryClient, latest: BackupRun): Promise<void> {
  const { store, clock } = ports;
  await client.sync();
  const view = store.view();
  if (ports.blocksBackups(view)) return;
  const { retention = defaultRetention, prunedAtMs = 0 } = view.get('BACKUP_CONFIG', backupConfigId) ?? {};
  const expired = expiredRuns(view.list('BACKUP_RUN'), client.clusterId, retention);
  const runIds = expired.map(({ id }) => id).filter((id) => id !== latest.id);
  const prune = runIds.length > 0 && clock.now() - pastTime(prunedAtMs, clock.now()) >= prunePeriodMs;
  await forgetRuns(ports, client, { runIds, latest, prune });
}

/**
 * Removes runs from the store and then from the repository. In this order, no restore can choose a run that is being deleted. If the
 * deletion fails, `sync` brings the records back.
 */
export async function forgetRuns(
  { store, clock, blocksBackups }: RunPorts,
  client: RepositoryClient,
  request: { readonly runIds: readonly string[]; readonly latest?: BackupRun; readonly prune: boolean },
): Promise<void> {
  await store.update((tx) => request.runIds.forEach((id) => tx.remove('BACKUP_RUN', id)));
  try {
    if (blocksBackups(store.view())) throw new AppError('failedPrecondition', 'a restore has begun');
    await client.onAny({ action: 'forget', ...request });
  } catch (error) {
    await client.sync().catch(() => undefined);
    throw error;
  }
  const prunedAtMs = Math.floor(clock.now());
  if (request.prune) await store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { prunedAtMs }));
}
