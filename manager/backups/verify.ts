/** Checks the repository, records the result, and repairs the damage that would spread to new backups. */
import type { Log } from '../../proto/base/index.ts';
import type { BackupRun } from '../../proto/gen/tallship/v1/BackupRun.ts';
import type { BackupVerification } from '../../proto/gen/tallship/v1/BackupVerification.ts';
import { backupConfigId, isRestorable, isWhole } from '../../proto/model/backups/backups.ts';
import { isEqual } from '../../proto/model/index.ts';
import { AppError, decode, encode, toAppError } from '../../proto/rpc/index.ts';
import { clusterVersion, sinceVersion5, type Store, type View } from '../store/index.ts';
import { scheduleAfter } from './check-schedule.ts';
import type { BackupPorts, RepositoryClient } from './repository.ts';

type VerifyPorts = BackupPorts & { readonly log: Log };

/** How long after a scheduled verification could not run it is tried again. */
const retryMs = 3_600_000;

/** `followsUpload` says that a complete backup has just uploaded everything that can be uploaded again. */
export async function verifyRepository(
  { store, clock, log }: VerifyPorts,
  client: RepositoryClient,
  readPercent: number,
  { followsUpload = false } = {},
): Promise<BackupVerification> {
  const reply = await client.onAny({ action: 'verify', readPercent, alteredPackIds: alteredPacksOf(store.view()) });
  const alteredPackIds = [...(reply.alteredPackIds ?? [])];
  const errors = [...(reply.errors ?? [])];
  const listed = errors.length === 0 ? await client.list() : undefined;
  const stored = store.view().list('BACKUP_RUN').filter(isRestorable);
  const lost = stored.filter(({ id }) => listed?.runs.every((run) => run.id !== id));
  errors.push(...lost.map(({ id }) => `backup ${id} has disappeared from the repository`));
  if (listed !== undefined) await client.sync(listed);
  const unrecordedRunIds = [...new Set(reply.unreadableRunIds)].filter((id) => !store.view().get('BACKUP_RUN', id));
  const damaged = stored.filter(({ manifestId }) => reply.manifestIds?.includes(manifestId));
  const damagedRunIds = [...damaged.map(({ id }) => id), ...unrecordedRunIds];
  // A backup that has disappeared is no longer listed, so that error does not last. Altered packs have yet to be repaired.
  const isLasting =
    listed === undefined &&
    alteredPackIds.length === 0 &&
    (followsUpload || hasOutlastedUpload(store.view(), { errors, damagedRunIds }));
  const verification = {
    finishedAtMs: Math.floor(clock.now()),
    runs: listed === undefined ? stored.length : listed.runs.length + listed.unlistedRuns,
    readPercent,
    errors,
    damagedRunIds: [],
    alteredPackIds: [],
    unrecordedRunIds: [],
    ...sinceVersion5(store.view(), {
      damagedRunIds,
      alteredPackIds,
      unrecordedRunIds,
      ...(isLasting && { isLasting }),
    }),
  };
  await store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { verification }));
  log[errors.length === 0 ? 'info' : 'error'](verification, 'verified the backups');
  return verification;
}

/** Removes a run that only the last verification knows of, and returns a stand-in for its record. */
export async function removeUnrecordedRun(store: Store, client: RepositoryClient, id: string): Promise<BackupRun> {
  await client.onAny({ action: 'forget', runIds: [id], prune: false });
  await store.update((tx) => {
    const verification = tx.get('BACKUP_CONFIG', backupConfigId)?.verification;
    if (verification === undefined) return;
    const unrecordedRunIds = verification.unrecordedRunIds.filter((other) => other !== id);
    tx.patch('BACKUP_CONFIG', backupConfigId, { verification: { ...verification, unrecordedRunIds } });
  });
  return decode('BackupRun', encode('BackupRun', { id, state: 'BACKUP_FAILED' }));
}

/** Whether the same damage was already known before a complete backup. */
function hasOutlastedUpload(
  view: View,
  { errors, damagedRunIds }: Pick<BackupVerification, 'errors' | 'damagedRunIds'>,
): boolean {
  const last = view.get('BACKUP_CONFIG', backupConfigId)?.verification;
  if (last === undefined) return false;
  const isKnown =
    damagedRunIds.length > 0
      ? damagedRunIds.every((id) => last.damagedRunIds.includes(id))
      : isEqual(errors, last.errors);
  const complete = view.list('BACKUP_RUN').filter((run) => isWhole(run) && run.state === 'BACKUP_COMPLETE');
  return isKnown && (last.isLasting === true || complete.some(({ startedAtMs }) => startedAtMs >= last.finishedAtMs));
}

/**
 * Makes the next upload include the data that the repository has lost, and leaves `needsVerification` set if there was any. Throws if the
 * index cannot be checked or rebuilt.
 */
export async function repairRepository(store: Store, client: RepositoryClient): Promise<void> {
  if (clusterVersion(store.view()) < 5) return;
  const wasNeeded = needsVerification(store.view());
  // Record the need first, because a new leader cannot tell a rebuilt index from one that was never damaged.
  await store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { needsVerification: true }));
  const alteredPackIds = alteredPacksOf(store.view());
  const { wasDamaged } = await client.onAny({ action: 'repair', alteredPackIds }).catch((error: unknown) => {
    const { code, message } = toAppError(error);
    throw new AppError(code, `cannot check or repair the index of the repository: ${message}`, error);
  });
  if (wasDamaged !== true && !wasNeeded)
    await store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { needsVerification: false }));
}

/** Finds out whether earlier backups still lack data, after a repair and the upload that followed it. */
export async function verifyAfterRepair(
  ports: VerifyPorts,
  client: RepositoryClient,
  isComplete: boolean,
): Promise<void> {
  const { store } = ports;
  if (!needsVerification(store.view())) return;
  await verifyRepository(ports, client, readPercentOf(store.view()), { followsUpload: isComplete });
  await store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { needsVerification: false }));
}

/**
 * Carries out the verification that is due, and queues one backup if that may repair damage. The verification stays due until the
 * transaction that queues the backup, so a new leader repeats it.
 */
export async function verifyOnSchedule(
  ports: VerifyPorts,
  client: RepositoryClient,
  signal: AbortSignal,
): Promise<void> {
  const { store, clock, log } = ports;
  let needsUpload = false;
  let error: string | undefined;
  try {
    const { errors, isLasting = false } = await verifyRepository(ports, client, readPercentOf(store.view()));
    // Only the index tells whether lasting damage hides a new loss.
    if (isLasting) await repairRepository(store, client);
    needsUpload = isLasting ? needsVerification(store.view()) : errors.length > 0;
  } catch (failure) {
    signal.throwIfAborted();
    error = toAppError(failure).message;
    log.warn({ err: failure }, 'cannot verify the backups');
  }
  await store.update((tx) => {
    signal.throwIfAborted();
    const cron = tx.get('BACKUP_CONFIG', backupConfigId)?.verifySchedule?.cron;
    if (cron === undefined) return;
    const next = scheduleAfter(cron, clock.now());
    const retry = error !== undefined && {
      error,
      nextAtMs: Math.min(next.nextAtMs, Math.floor(clock.now()) + retryMs),
    };
    tx.patch('BACKUP_CONFIG', backupConfigId, {
      verifySchedule: { ...next, ...retry },
      ...(needsUpload && { needsVerification: true }),
    });
    const isQueued = tx.view.list('BACKUP_RUN').some((run) => isWhole(run) && run.state === 'BACKUP_QUEUED');
    if (needsUpload && !isQueued) tx.create('BACKUP_RUN', {});
  });
}

function alteredPacksOf(view: View): readonly string[] {
  return view.get('BACKUP_CONFIG', backupConfigId)?.verification?.alteredPackIds ?? [];
}

function needsVerification(view: View): boolean {
  return view.get('BACKUP_CONFIG', backupConfigId)?.needsVerification === true;
}

/** Reads as much data as a failed verification did, because a weaker check would clear its errors without seeing their cause. */
function readPercentOf(view: View): number {
  const last = view.get('BACKUP_CONFIG', backupConfigId)?.verification;
  return last !== undefined && last.errors.length > 0 ? last.readPercent : 0;
}
