/** Carries out rehearsals with an ordinary restore and an ordinary stack removal. Runs on the leader, for one term. */
import { follow, newId, sleep, type Clock, type Log, type Running } from '../../../proto/base/index.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { SubmitDeploymentRequest } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { backupConfigId, isFinished } from '../../../proto/model/backups/backups.ts';
import type { Rehearsal, RehearsalCopy } from '../../../proto/model/backups/rehearsal.ts';
import { AppError, decode, encode, toAppError } from '../../../proto/rpc/index.ts';
import { updateStack } from '../../deployments/index.ts';
import type { Store, Transaction, View } from '../../store/index.ts';
import { JobSet, untilStored, whenConnected, type KeyedJob } from '../../store/jobs.ts';
import { isCheckDue, scheduleAfter } from '../check-schedule.ts';
import { isRestoring, type RestoreRequests } from '../restore/index.ts';
import { confined, errorOfCopy, isTakenOver, removalOf, requireSaved, requireUnused } from './copy.ts';
import { beginRehearsal, clearFields, newestBackup, recordResult, updateCopy } from './state.ts';

export interface RehearserOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly restores: Pick<RestoreRequests, 'start'>;
  readonly submit: (request: SubmitDeploymentRequest, actor: string) => Promise<DeploymentStatus>;
}

type Ports = RehearserOptions & { readonly signal: AbortSignal };

const actor = 'backup rehearsal';
/** How often the schedule is checked, because timers do not follow changes of the wall clock. */
const recheckPeriodMs = 60_000;
/** How often a copy is judged. Its time can run out without a change in the store. */
const judgePeriodMs = 1000;
const cleanUpTimeoutMs = 120_000;
const backoff = { firstMs: 10_000, maxMs: 300_000 };

export function startRehearser(options: RehearserOptions): Running {
  const { store, clock, log } = options;
  const onError = (error: unknown): void => log.warn({ err: error }, 'a step of a rehearsal failed; retrying');
  const jobs = new JobSet({ clock, onError, backoff });
  const work = async (): Promise<number | undefined> => {
    if (dueCron(store.view(), clock.now()) !== undefined) await store.update(beginIfDue, actor);
    jobs.runOnly(jobsOf(options));
    return store.view().get('BACKUP_CONFIG', backupConfigId)?.rehearseSchedule && clock.now() + recheckPeriodMs;
  };
  const following = follow({ source: store.watch(), clock, onError, follower: { observe: () => undefined, work } });
  return { stop: () => following.stop().then(() => jobs.runOnly([])) };
}

function isBusy(view: View): boolean {
  return isRestoring(view) || !view.list('BACKUP_RUN').every(isFinished);
}

function dueCron(view: View, nowMs: number): string | undefined {
  const { paused, rehearseSchedule } = { ...view.get('BACKUP_CONFIG', backupConfigId) };
  return paused === '' && isCheckDue(rehearseSchedule, nowMs) && !isBusy(view) ? rehearseSchedule?.cron : undefined;
}

function beginIfDue(tx: Transaction): void {
  const cron = dueCron(tx.view, tx.nowMs);
  if (cron === undefined) return;
  tx.patch('BACKUP_CONFIG', backupConfigId, { rehearseSchedule: scheduleAfter(cron, tx.nowMs) });
  beginRehearsal(tx);
}

function storedCopy(view: View): RehearsalCopy | undefined {
  return view.get('BACKUP_CONFIG', backupConfigId)?.rehearsalCopy;
}

/** One job takes a stack from the restore of its copy to the removal. It keeps its key when the copy is stored, and so keeps running. */
function jobsOf(options: RehearserOptions): KeyedJob[] {
  const { store } = options;
  const { rehearsal, rehearsalCopy: copy } = { ...store.view().get('BACKUP_CONFIG', backupConfigId) };
  const key = copy ? `${copy.rehearsalId} ${copy.original}` : rehearsal && `${rehearsal.id} ${rehearsal.pending[0]}`;
  const run = async (signal: AbortSignal): Promise<undefined> => {
    if (rehearsal !== undefined && storedCopy(store.view()) === undefined)
      await restoreCopy({ ...options, signal }, rehearsal);
    signal.throwIfAborted();
    const restored = storedCopy(store.view());
    if (restored !== undefined) await finishCopy({ ...options, signal }, restored);
    return undefined;
  };
  return key === undefined ? [] : [{ key, run }];
}

/** Starts the restore of the next stack, or records why it cannot be checked. */
async function restoreCopy(ports: Ports, { id: rehearsalId, pending: [stack = ''] }: Rehearsal): Promise<void> {
  const { store, clock, restores, signal } = ports;
  await untilStored((view) => !isBusy(view), ports);
  const run = newestBackup(store.view());
  const [restoreId, backupId] = [newId(), run?.id ?? ''];
  const name = `rehearsal-${restoreId.slice(-8)}`;
  const claim = (tx: Transaction): void => {
    signal.throwIfAborted();
    requireUnused(tx.view, name);
    const rehearsalCopy = {
      name,
      original: stack,
      backupId,
      restoreId,
      rehearsalId,
      epoch: tx.view.cluster()?.epoch ?? 0,
    };
    tx.patch('BACKUP_CONFIG', backupConfigId, { rehearsalCopy });
  };
  const request = decode(
    'StartRestoreRequest',
    encode('StartRestoreRequest', { id: restoreId, stack, name, backup: backupId }),
  );
  try {
    requireSaved(run, stack);
    await whenConnected(
      () => restores.start(request, actor, signal, { claim, adapt: (plan) => confined(plan, name, store.view()) }),
      clock,
      signal,
    );
  } catch (failure) {
    const error = `not checked: ${toAppError(failure).message}`;
    await store.update((tx) => {
      signal.throwIfAborted();
      if (storedCopy(tx.view) !== undefined) updateCopy(tx, name, { error });
      // If another restore has got in the way, the job is repeated after it.
      else if (isRestoring(tx.view)) throw failure;
      else recordResult(tx, rehearsalId, { stack, backupId, error });
    }, actor);
  }
}

/** Judges the copy, removes it, and records the result. Throws if the removal must be repeated. */
async function finishCopy(ports: Ports, copy: RehearsalCopy): Promise<void> {
  const { store, clock, log, signal } = ports;
  const { name, original: stack, backupId, restoreId, rehearsalId } = copy;
  while (errorOfCopy(store.view(), copy, clock.now()) === undefined) await sleep(clock, judgePeriodMs, signal);
  const verdict = copy.error ?? errorOfCopy(store.view(), copy, clock.now());
  if (verdict === undefined) throw new AppError('unavailable', `the wait for stack ${name} was interrupted`);
  await store.update((tx) => updateCopy(tx, name, { error: verdict }), actor);
  const kept = await removeCopy(ports, copy).catch(async (failure: unknown) => {
    signal.throwIfAborted();
    await store.update((tx) => updateCopy(tx, name, { removalError: toAppError(failure).message }), actor);
    throw failure;
  });
  const result = { stack, backupId, error: [...kept, verdict].filter(Boolean).join('; ') };
  await store.update((tx) => {
    signal.throwIfAborted();
    if (!isTakenOver(tx.view, copy)) {
      updateStack(tx, name, () => ({
        variables: {},
        envFiles: [],
        lockedVariables: [],
        externalVolumes: [],
        inputs: undefined,
      }));
      // Remove the record, so that rehearsals do not displace the restores that users can undo.
      if (tx.get('RESTORE', restoreId) !== undefined) tx.remove('RESTORE', restoreId);
    }
    clearFields(tx, 'rehearsalCopy');
    recordResult(tx, rehearsalId, result);
  }, actor);
  log[result.error === '' ? 'info' : 'error'](result, 'rehearsed a restore');
}

/** Returns a sentence for each part of the copy that is kept because somebody else may use it. */
async function removeCopy(ports: Ports, copy: RehearsalCopy): Promise<string[]> {
  const { store, submit, signal } = ports;
  const { name: stack, restoreId } = copy;
  const isClean = (view: View): boolean => (view.get('RESTORE', restoreId)?.unclean ?? []).length === 0;
  if (!(await untilStored(isClean, { ...ports, timeoutMs: cleanUpTimeoutMs })))
    throw new AppError('unavailable', 'a node has not cleaned up after the restore');
  signal.throwIfAborted();
  if (isTakenOver(store.view(), copy))
    return [
      `its copy is kept, because somebody may have changed it; if nobody needs it, run ${command('stack', 'rm', '--volumes', stack)}`,
    ];
  const request = { stack, requestId: newId(), removal: { confirmed: removalOf(store.view(), copy) } };
  const started = await submit(
    decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', request)),
    actor,
  ).catch((error: unknown) => {
    if (toAppError(error).code === 'notFound') return undefined;
    throw error;
  });
  if (started !== undefined) {
    const statusIn = (view: View): DeploymentStatus | undefined =>
      view.get('DEPLOYMENT', `${stack}/${started.number}`)?.status;
    await untilStored((view) => statusIn(view)?.state !== 'DEPLOYMENT_RUNNING', ports);
    const { state, error } = { ...statusIn(store.view()) };
    if (state !== 'DEPLOYMENT_SUCCEEDED')
      throw new AppError('unavailable', error?.message ?? 'the removal was interrupted');
  }
  return removalOf(store.view(), copy).kept;
}
