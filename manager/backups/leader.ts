/** Queues scheduled runs, and lets one operation at a time use the repository. Runs on the leader, for one term. */
import assert from 'node:assert/strict';
import { follow, SerialQueue, type Log, type Running } from '../../proto/base/index.ts';
import type { BackupVerification } from '../../proto/gen/tallship/v1/BackupVerification.ts';
import type { ConfigureBackupsRequest } from '../../proto/gen/tallship/v1/ConfigureBackupsRequest.ts';
import type { ConfigureBackupsResponse } from '../../proto/gen/tallship/v1/ConfigureBackupsResponse.ts';
import { problemOfKey } from '../../proto/rpc/backup-keys.ts';
import { problemOfTarget } from '../../proto/model/backup-target.ts';
import { backupConfigId, isFinished, isRestorable, newestFirst, problemOf } from '../../proto/model/backups.ts';
import type { BackupRun } from '../../proto/model/backups.ts';
import { AppError, NotLeaderError } from '../../proto/rpc/index.ts';
import { clusterVersion, type Batch, type Transaction, type View } from '../store/index.ts';
import { configureTarget } from './configure.ts';
import { RepositoryClient } from './repository.ts';
import { endOf, executeRun, forgetRuns, type RunPorts } from './run.ts';
import { applySettings, checkSettings, nextRetry, nextRunAfter, requireConfig, requireOn } from './settings.ts';

export interface BackupLeaderOptions extends RunPorts {
  readonly log: Log;
}

/** Timers do not follow the wall clock, and a restore ends without a change of ours. */
const recheckPeriodMs = 60_000;
const failedRunsMax = 5;

export class BackupLeader implements Running {
  readonly #options: BackupLeaderOptions;
  readonly #queue = new SerialQueue();
  readonly #term = new AbortController();
  readonly #following: ReturnType<typeof follow>;
  /** Cancels the run that this leader has queued or is executing. */
  #active: AbortController | undefined;
  #checkedAtMs = 0;

  constructor(options: BackupLeaderOptions) {
    const { store, clock, log } = options;
    this.#options = options;
    this.#following = follow<Batch>({
      source: store.watch(),
      clock,
      onError: (error) => log.warn({ err: error }, 'cannot schedule backups; retrying'),
      follower: { observe: () => undefined, work: () => this.#work() },
    });
  }

  async stop(): Promise<void> {
    this.#term.abort(new NotLeaderError('this manager is no longer the leader'));
    await this.#following.stop();
    await this.#queue.settled();
  }

  async configure(
    request: ConfigureBackupsRequest,
    actor: string,
    signal: AbortSignal,
  ): Promise<ConfigureBackupsResponse> {
    const { store, clock } = this.#options;
    if (clusterVersion(store.view()) < 3)
      throw new AppError('failedPrecondition', 'a manager is too old for backups; upgrade all of them');
    checkSettings(request, clock.now());
    const { target, recoveryKey } = request;
    if (target === undefined) {
      if (recoveryKey !== undefined) throw new AppError('invalid', 'a recovery key needs the repository that it opens');
      await store.update((tx) => applySettings(tx, request), actor);
      return { recoveryKey: '', isCreated: false, checked: [], warnings: [] };
    }
    const problem = problemOfTarget(target) ?? (recoveryKey === undefined ? undefined : problemOfKey(recoveryKey));
    if (problem !== undefined) throw new AppError('invalid', problem);
    if (this.#active?.signal.aborted === false)
      throw new AppError(
        'failedPrecondition',
        'a backup is running; wait, or cancel it with `tsctl backup configure --off`',
      );
    return this.#exclusive(signal, (either) => configureTarget(this.#options, { ...request, target }, actor, either));
  }

  /** A run that has not started yet serves every request. */
  async run(id: string, actor: string): Promise<BackupRun> {
    if (!/^[a-z\d]{25}$/.test(id)) throw new AppError('invalid', 'a backup needs an ID of 25 letters and digits');
    const { store } = this.#options;
    const find = (view: View): BackupRun | undefined =>
      view.get('BACKUP_RUN', id) ?? view.list('BACKUP_RUN').find(({ state }) => state === 'BACKUP_QUEUED');
    let run = store.view().get('BACKUP_RUN', id);
    if (run !== undefined) return run;
    await store.update((tx) => {
      requireOn(requireConfig(tx));
      run = find(tx.view) ?? tx.create('BACKUP_RUN', { id });
    }, actor);
    return run ?? assert.fail('no run was queued');
  }

  /** Unlike retention, this also removes the last backup of an item. */
  remove(id: string, actor: string, signal: AbortSignal): Promise<BackupRun> {
    return this.#exclusive(signal, async (either) => {
      const { store, log, isRestoring } = this.#options;
      const run = store.view().get('BACKUP_RUN', id);
      if (run === undefined) throw new AppError('notFound', `backup ${id} not found`);
      if (!isFinished(run)) throw new AppError('failedPrecondition', `backup ${id} has not finished`);
      if (isRestoring(store.view())) throw new AppError('failedPrecondition', 'a restore is running; wait for it');
      requireOn(requireConfig(store.view()));
      log.info({ actor, backup: id }, 'removing a backup');
      if (isRestorable(run)) await forgetRuns(this.#options, this.#client(either), { runIds: [id], prune: true });
      else await store.update((tx) => tx.remove('BACKUP_RUN', id));
      return run;
    });
  }

  async verify(readPercent: number, signal: AbortSignal): Promise<BackupVerification> {
    if (readPercent > 100) throw new AppError('invalid', 'at most 100% of the data can be read');
    return this.#exclusive(signal, async (either) => {
      const { store, clock, log } = this.#options;
      const client = this.#client(either);
      const errors = [...((await client.onAny({ action: 'verify', readPercent })).errors ?? [])];
      const listed = errors.length === 0 ? await client.list() : undefined;
      const stored = store.view().list('BACKUP_RUN').filter(isRestorable);
      const lost = stored.filter(({ id }) => listed?.runs.every((run) => run.id !== id));
      errors.push(...lost.map(({ id }) => `backup ${id} has disappeared from the repository`));
      if (listed !== undefined) await client.sync(listed);
      const verification = {
        finishedAtMs: Math.floor(clock.now()),
        runs: listed === undefined ? stored.length : listed.runs.length + listed.unlistedRuns,
        readPercent,
        errors,
      };
      await store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { verification }));
      log[errors.length === 0 ? 'info' : 'error'](verification, 'verified the backups');
      return verification;
    });
  }

  #exclusive<T>(signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const either = AbortSignal.any([signal, this.#term.signal]);
    return this.#queue.run(async () => {
      either.throwIfAborted();
      return work(either).catch((error: unknown) => {
        either.throwIfAborted();
        throw error;
      });
    });
  }

  #client(signal: AbortSignal): RepositoryClient {
    const { target, recoveryKey, repositoryId } = requireConfig(this.#options.store.view());
    return new RepositoryClient(this.#options, { target, recoveryKey }, repositoryId, signal);
  }

  async #work(): Promise<number | undefined> {
    const { store, clock, isRestoring } = this.#options;
    const view = store.view();
    const config = view.get('BACKUP_CONFIG', backupConfigId);
    if (config?.target === undefined) return undefined;
    const next = unfinishedRuns(view).at(-1);
    if (config.paused !== '') {
      this.#active?.abort(new AppError('cancelled', 'backups were turned off'));
      if (next !== undefined && this.#active === undefined) await store.update((tx) => cancelRuns(tx, config.paused));
      return undefined;
    }
    // A run would save data from both sides of a swap. It starts again afterwards.
    if (isRestoring(view)) this.#active?.abort(new AppError('cancelled', 'a restore has begun'));
    if (this.#active !== undefined) return undefined;
    const nowMs = clock.now();
    const isCleaningUp = view
      .list('RESTORE')
      .some(({ unclean, updatedAtMs }) => unclean.length > 0 && Math.abs(nowMs - updatedAtMs) < recheckPeriodMs);
    if (isRestoring(view) || isCleaningUp) return nowMs + recheckPeriodMs;
    if (next !== undefined) {
      this.#start(next.id);
      return undefined;
    }
    const { nextRunAtMs } = config;
    const isDue = nextRunAtMs > 0 && nextRunAtMs <= nowMs;
    const { atMs: retryAtMs = Infinity, retryOf = [] } = nextRetry(view) ?? {};
    if (!isDue && retryAtMs <= nowMs) {
      await store.update((tx) => tx.create('BACKUP_RUN', { isScheduled: true, retryOf }));
      return undefined;
    }
    const wakeAtMs = Math.min(nextRunAtMs || Infinity, retryAtMs, nowMs + recheckPeriodMs);
    if (!isDue && Math.abs(nowMs - this.#checkedAtMs) < recheckPeriodMs) return wakeAtMs;
    this.#checkedAtMs = nowMs;
    // One run makes up for all missed times. A time that was set while the date was wrong is corrected.
    const followingMs = nextRunAfter(config.schedule, nowMs);
    if (followingMs === nextRunAtMs) return wakeAtMs;
    await store.update((tx) => {
      if (tx.get('BACKUP_CONFIG', backupConfigId)?.version !== config.version) return;
      tx.patch('BACKUP_CONFIG', backupConfigId, { nextRunAtMs: followingMs });
      if (isDue) tx.create('BACKUP_RUN', { isScheduled: true });
    });
    return undefined;
  }

  #start(id: string): void {
    const { store, log } = this.#options;
    const active = new AbortController();
    this.#active = active;
    this.#exclusive(active.signal, async (signal) => {
      await executeRun(this.#options, this.#client(signal), id, signal);
      const run = store.view().get('BACKUP_RUN', id);
      const problem = run && (problemOf(run) || run.retentionError);
      log[problem ? 'error' : 'info']({ backup: id, state: run?.state, problem }, 'backup finished');
      await store.update(tidy);
    })
      .catch((error: unknown) => log.warn({ backup: id, err: error }, 'backup interrupted'))
      .finally(() => {
        this.#active = undefined;
        this.#following.wake();
      });
  }
}

function unfinishedRuns(view: View): BackupRun[] {
  return newestFirst(view.list('BACKUP_RUN').filter((run) => !isFinished(run)));
}

function cancelRuns(tx: Transaction, reason: string): void {
  for (const run of unfinishedRuns(tx.view))
    tx.patch('BACKUP_RUN', run.id, { ...endOf(run, `backups are off (${reason})`), finishedAtMs: tx.nowMs });
}

/** Failed runs are kept only for their errors. */
function tidy(tx: Transaction): void {
  const failed = newestFirst(tx.view.list('BACKUP_RUN')).filter(({ state }) => state === 'BACKUP_FAILED');
  for (const { id } of failed.slice(failedRunsMax)) tx.remove('BACKUP_RUN', id);
}
