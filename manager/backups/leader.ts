/** Queues scheduled runs and verifications, and lets one operation at a time use the repository. Runs on the leader, for one term. */
import assert from 'node:assert/strict';
import { follow, SerialQueue, type Running } from '../../proto/base/index.ts';
import type { BackupVerification } from '../../proto/gen/tallship/v1/BackupVerification.ts';
import type { ConfigureBackupsRequest } from '../../proto/gen/tallship/v1/ConfigureBackupsRequest.ts';
import type { ConfigureBackupsResponse } from '../../proto/gen/tallship/v1/ConfigureBackupsResponse.ts';
import { problemOfKey } from '../../proto/rpc/backups/backup-keys.ts';
import { problemOfTarget } from '../../proto/model/backups/backup-target.ts';
import {
  backupConfigId,
  describeTarget,
  isFinished,
  isRestorable,
  isWhole,
  newestFirst,
  problemOf,
} from '../../proto/model/backups/backups.ts';
import type { BackupRun } from '../../proto/model/backups/backups.ts';
import { operationAdvice } from '../../proto/model/data/operations.ts';
import { isUnderway, type Restore } from '../../proto/model/backups/restore.ts';
import { AppError, NotLeaderError } from '../../proto/rpc/index.ts';
import { clusterVersion, type Batch, type Transaction, type View } from '../store/index.ts';
import { JobSet, untilStored, type KeyedJob } from '../store/jobs.ts';
import { isCheckDue } from './check-schedule.ts';
import { configureTarget } from './configure.ts';
import { followRejoinedHost, rejoinedHostOf } from './directory.ts';
import { historyAdvice, withHistoryAdvice } from './history-advice.ts';
import { hasStackData } from './plan.ts';
import { protectionPeriodMs, recordProtection, untested } from './protection.ts';
import { RepositoryClient } from './repository.ts';
import {
  applySettings,
  checkRehearsedStacks,
  checkSettings,
  nextRetry,
  nextRunAfter,
  requireConfig,
  requireOn,
  withCheckDefaults,
} from './settings.ts';
import { endRun, executeRun, forgetRuns, type RunPorts } from './run.ts';
import { removeUnrecordedRun, verifyOnSchedule, verifyRepository } from './verify.ts';

/**
 * How often the leader checks the schedule again. Timers do not follow changes of the wall clock, and a restore can end without a store
 * change that wakes this component.
 */
const recheckPeriodMs = 60_000;
const failedRunsMax = 5;

export class BackupLeader implements Running {
  readonly #options: RunPorts;
  readonly #queue = new SerialQueue();
  readonly #term = new AbortController();
  readonly #following: Running;
  readonly #jobs: JobSet;
  /** The last run that has given way to a restore, and how often it has. */
  #yielded: { readonly id: string; readonly count: number } | undefined;
  #checkedAtMs = 0;
  /** When this leader last tested the protection of the bucket. */
  #testedAtMs = -Infinity;

  constructor(options: RunPorts) {
    const { store, clock, log } = options;
    this.#options = options;
    const onError = (error: unknown, backup: string): void => log.warn({ backup, err: error }, 'backup interrupted');
    this.#jobs = new JobSet({ clock, onError, backoff: { firstMs: 1000, maxMs: recheckPeriodMs } });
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
    this.#jobs.runOnly([]);
    await this.#queue.settled();
  }

  async configure(
    given: ConfigureBackupsRequest,
    actor: string,
    signal: AbortSignal,
  ): Promise<ConfigureBackupsResponse> {
    const { store, clock } = this.#options;
    if (clusterVersion(store.view()) < 3)
      throw new AppError('failedPrecondition', 'a manager is too old for backups; upgrade all of them');
    const request = withCheckDefaults(store.view(), given);
    checkSettings(request, clock.now());
    checkRehearsedStacks(store.view(), request);
    const { target, recoveryKey } = request;
    if (target === undefined) {
      if (recoveryKey !== undefined) throw new AppError('invalid', 'a recovery key needs the repository that it opens');
      await store.update((tx) => applySettings(tx, request), actor);
      return { recoveryKey: '', isCreated: false, checked: [], warnings: [] };
    }
    const problem = problemOfTarget(target) ?? (recoveryKey === undefined ? undefined : problemOfKey(recoveryKey));
    if (problem !== undefined) throw new AppError('invalid', problem);
    const running = this.#currentRun(store.view());
    if (running !== undefined) throw new AppError('failedPrecondition', `a backup is running; ${adviceOn(running)}`);
    return this.#exclusive(signal, (either) => configureTarget(this.#options, { ...request, target }, actor, either));
  }

  /**
   * Queues a backup run with this ID, or returns the existing one. If another run of the same extent is already queued, that run is
   * returned instead. With `stack`, the run saves only that stack.
   */
  async run(id: string, actor: string, stack?: string): Promise<BackupRun> {
    const { store } = this.#options;
    const find = (view: View): BackupRun | undefined =>
      view.get('BACKUP_RUN', id) ??
      view.list('BACKUP_RUN').find((one) => one.state === 'BACKUP_QUEUED' && one.stack === stack);
    let run = store.view().get('BACKUP_RUN', id);
    if (run === undefined) {
      if (!/^[a-z\d]{25}$/.test(id)) throw new AppError('invalid', 'a backup needs an ID of 25 letters and digits');
      await store.update((tx) => {
        requireOn(requireConfig(tx));
        if (stack !== undefined) requireStack(tx.view, stack);
        run = find(tx.view) ?? tx.create('BACKUP_RUN', { id, ...(stack !== undefined && { stack }) });
      }, actor);
    }
    assert.ok(run, 'no run was queued');
    if (run.stack !== stack) throw new AppError('alreadyExists', `another backup has the ID ${id}`);
    return run;
  }

  /** Removes a backup. Unlike retention, this removes it even if it is the last backup of an item. */
  remove(id: string, actor: string, signal: AbortSignal): Promise<BackupRun> {
    return this.#exclusive(signal, async (either) => {
      const { store, log, blocksBackups } = this.#options;
      const run = store.view().get('BACKUP_RUN', id);
      const verification = store.view().get('BACKUP_CONFIG', backupConfigId)?.verification;
      if (run === undefined && !verification?.unrecordedRunIds.includes(id))
        throw new AppError('notFound', `backup ${id} not found`);
      if (run !== undefined && !isFinished(run))
        throw new AppError('failedPrecondition', `backup ${id} has not finished; ${adviceOn(run)}`);
      if (blocksBackups(store.view()))
        throw new AppError('failedPrecondition', 'a restore is running; see `tsctl operation ls`');
      requireOn(requireConfig(store.view()));
      log.info({ actor, backup: id }, 'removing a backup');
      if (run === undefined) return removeUnrecordedRun(store, this.#client(either), id);
      // Do not prune a damaged repository. restic refuses that while another backup lacks data.
      const prune = (verification?.errors ?? []).length === 0;
      if (isRestorable(run)) await forgetRuns(this.#options, this.#client(either), { runIds: [id], prune });
      else await store.update((tx) => tx.remove('BACKUP_RUN', id));
      return run;
    });
  }

  async verify(readPercent: number, signal: AbortSignal): Promise<BackupVerification> {
    if (readPercent > 100) throw new AppError('invalid', 'at most 100% of the data can be read');
    return this.#exclusive(signal, (either) => verifyRepository(this.#options, this.#client(either), readPercent));
  }

  /**
   * Opens the repository on one node, and throws if that fails. Now and then, it also tests the protection of a bucket. This takes no lock
   * and changes none of restic's files, so it needs no place in the queue.
   */
  async open(): Promise<void> {
    const { store, clock } = this.#options;
    const { target, repositoryId: expected } = requireConfig(store.view());
    const isDue = target.s3 !== undefined && Math.abs(clock.now() - this.#testedAtMs) >= protectionPeriodMs;
    const action = { action: 'init', mayCreate: false, ...(isDue && { checksProtection: true }) } as const;
    const opening = this.#client(this.#term.signal).onAny(action);
    const { found, repositoryId, protection = untested } = await withHistoryAdvice(opening, { target });
    if (repositoryId === expected) {
      if (!isDue) return;
      await store.update((tx) => recordProtection(tx, target, protection));
      this.#testedAtMs = clock.now();
      return;
    }
    const host = store.view().get('NODE', target.directory?.nodeId ?? '')?.description.hostname;
    const place =
      target.directory === undefined ? describeTarget(target) : target.directory.path + (host ? ` on ${host}` : '');
    const advice = target.directory === undefined ? historyAdvice({ target }) : '; check that its disk is mounted';
    throw found === 'missing'
      ? new AppError('notFound', `there is no repository at ${place}${advice}`)
      : new AppError(
          'failedPrecondition',
          `${place} holds another repository than the configured one${historyAdvice({ target })}`,
        );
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
    const { store, clock, blocksBackups } = this.#options;
    if (rejoinedHostOf(store.view()) !== undefined) await store.update(followRejoinedHost);
    const view = store.view();
    const run = this.#currentRun(view);
    const runs: KeyedJob[] = run === undefined ? [] : [{ key: run.id, run: (signal) => this.#execute(run.id, signal) }];
    this.#jobs.runOnly([...runs, ...this.#dueVerification(view)]);
    const config = view.get('BACKUP_CONFIG', backupConfigId);
    // Keep scheduling while a stack is backed up, so that a series of such runs cannot hold back the scheduled one.
    if (config?.target === undefined || (run !== undefined && unfinishedRuns(view).some(isWhole))) return undefined;
    if (config.paused !== '') {
      const reason = `backups are off (${config.paused})`;
      if (unfinishedRuns(view).length > 0)
        await store.update((tx) => unfinishedRuns(tx.view).forEach((one) => endRun(tx, one, reason)));
      return undefined;
    }
    const nowMs = clock.now();
    if (blocksBackups(view)) return nowMs + recheckPeriodMs;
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
    // Schedule the next run from the current time, so that one run makes up for all missed ones. This also corrects a time that was set
    // while the clock was wrong.
    const followingMs = nextRunAfter(config.schedule, nowMs);
    if (followingMs === nextRunAtMs) return wakeAtMs;
    await store.update((tx) => {
      if (tx.get('BACKUP_CONFIG', backupConfigId)?.version !== config.version) return;
      tx.patch('BACKUP_CONFIG', backupConfigId, { nextRunAtMs: followingMs });
      if (isDue) tx.create('BACKUP_RUN', { isScheduled: true });
    });
    return undefined;
  }

  /** The job of the scheduled verification, if that is due. Like a run, it yields to a restore, and starts again afterwards. */
  #dueVerification(view: View): KeyedJob[] {
    const { clock, blocksBackups } = this.#options;
    const { paused, verifySchedule } = { ...view.get('BACKUP_CONFIG', backupConfigId) };
    if (paused !== '' || !isCheckDue(verifySchedule, clock.now()) || blocksBackups(view)) return [];
    const run = async (signal: AbortSignal): Promise<undefined> => {
      await this.#exclusive(signal, (either) => verifyOnSchedule(this.#options, this.#client(either), either));
      return undefined;
    };
    return [{ key: `verification ${verifySchedule?.nextAtMs}`, run }];
  }

  /**
   * The run to execute now, if any. No run executes while `blocksBackups` holds. An interrupted run starts again afterwards, so that it does not span
   * the replacement of the data.
   */
  #currentRun(view: View): BackupRun | undefined {
    const config = view.get('BACKUP_CONFIG', backupConfigId);
    if (config?.target === undefined || config.paused !== '' || this.#options.blocksBackups(view)) return undefined;
    const runs = unfinishedRuns(view);
    return runs.find(({ state }) => state === 'BACKUP_RUNNING') ?? runs.at(-1);
  }

  async #execute(id: string, jobSignal: AbortSignal): Promise<undefined> {
    const { store, clock, log } = this.#options;
    const isCleaningUp = ({ status, unclean, updatedAtMs }: Restore): boolean =>
      !isUnderway({ status }) && unclean.length > 0 && Math.abs(clock.now() - updatedAtMs) < recheckPeriodMs;
    const options = { store, clock, signal: jobSignal, timeoutMs: recheckPeriodMs };
    await untilStored((view) => !view.list('RESTORE').some(isCleaningUp), options);
    await this.#exclusive(jobSignal, async (signal) => {
      const yields = this.#yielded?.id === id ? this.#yielded.count : 0;
      await executeRun(this.#options, this.#client(signal), id, signal, yields).catch((error: unknown) => {
        // Within one term, only a restore aborts a run that then starts again.
        if (signal.aborted) this.#yielded = { id, count: yields + 1 };
        throw error;
      });
      const run = store.view().get('BACKUP_RUN', id);
      const problem = run && (problemOf(run) || run.retentionError);
      log[problem ? 'error' : 'info']({ backup: id, state: run?.state, problem }, 'backup finished');
      await store.update(tidy);
    });
    return undefined;
  }
}

function requireStack(view: View, stack: string): void {
  // An older manager would take the run for one of the whole cluster.
  if (clusterVersion(view) < 5)
    throw new AppError('unsupported', 'the managers are too old to back up one stack; upgrade all of them');
  if (view.lookup('SERVICE', 'stack', stack).length === 0 && !hasStackData(view, stack))
    throw new AppError('notFound', `stack ${stack} has no services or data; see \`tsctl stack ls\``);
}

function unfinishedRuns(view: View): BackupRun[] {
  return newestFirst(view.list('BACKUP_RUN').filter((run) => !isFinished(run)));
}

function adviceOn(run: BackupRun): string {
  return operationAdvice(run.id, { canCancel: !isRestorable(run) });
}

/**
 * Deletes the oldest failed runs beyond `failedRunsMax`. Failed runs are kept only to show their errors. Those of stacks are counted
 * separately, so that they cannot hide a failure of the cluster's backup.
 */
function tidy(tx: Transaction): void {
  const failed = newestFirst(tx.view.list('BACKUP_RUN')).filter(({ state }) => state === 'BACKUP_FAILED');
  for (const runs of Map.groupBy(failed, isWhole).values())
    for (const { id } of runs.slice(failedRunsMax)) tx.remove('BACKUP_RUN', id);
}
